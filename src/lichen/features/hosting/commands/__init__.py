"""``host``: run peers for neighbours who have only a phone."""
