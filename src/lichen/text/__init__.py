"""The Markdown of posts, parsed in one way for messages, pages, search and the terminal."""
