"""The names of a person, message or blob: who uses which, and the private one."""
