"""The remote helper, and what turns a push into messages and blobs."""
