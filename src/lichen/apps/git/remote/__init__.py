"""The remote helper, and the conversion of a push into messages and blobs."""
