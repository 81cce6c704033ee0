"""The local API: the methods that programs of the same user call, and their clients."""
