"""``cached_peer.py FOLDER ARGUMENTS``: Lichen that shares compiled templates with other peers."""

import gc
import sys

from jinja2 import FileSystemBytecodeCache

from lichen.cli.main import OBJECTS_NEW_MAX, main

gc.set_threshold(OBJECTS_NEW_MAX)

from lichen.web import rendering  # noqa: E402 (faster after the line above)

rendering._COMPILED = FileSystemBytecodeCache(sys.argv.pop(1))
main()
