"""The web app's framework: it turns HTTP requests into calls of pages, and answers into HTML."""
