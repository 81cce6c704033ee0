"""Attachments: files that are prepared, stored as blobs and linked from a message.

Apps use ``files``; ``docs/reference/sdk.md`` shows how.
"""
