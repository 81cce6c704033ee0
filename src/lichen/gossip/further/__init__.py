"""Feeds and blobs that apps keep beyond the follow graph, within their quotas."""
