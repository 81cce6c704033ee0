"""A host's site: the web address at which members use their peers. Begin with ``router.py``."""
