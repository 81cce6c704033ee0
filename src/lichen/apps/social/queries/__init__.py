"""Questions to the views: what pages and methods show."""
