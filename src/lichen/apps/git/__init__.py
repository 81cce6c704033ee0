"""Git repositories in the messages and blobs of git-ssb."""
