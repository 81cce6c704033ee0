"""Commands for scripts, shells and packagers: paths, settings, completion, man pages."""
