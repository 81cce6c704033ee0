"""The site that members visit."""
