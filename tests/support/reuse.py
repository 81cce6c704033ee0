"""Does once for a run what each peer would repeat. Not used at the full size or in a real start."""

import os

from jinja2 import FileSystemBytecodeCache
from jinja2.bccache import Bucket

from lichen.web import rendering

FOLDER = "TESTS_REUSED"
"""The variable that names a folder for all processes of a run."""


class _Templates(rendering._Compiled):
    """Compiled templates, which the processes share through files."""

    def __init__(self) -> None:
        super().__init__()
        self._files = FileSystemBytecodeCache(os.environ[FOLDER])

    def load_bytecode(self, bucket: Bucket) -> None:
        super().load_bytecode(bucket)
        if bucket.code is None:
            self._files.load_bytecode(bucket)
            super().dump_bytecode(bucket)

    def dump_bytecode(self, bucket: Bucket) -> None:
        super().dump_bytecode(bucket)
        self._files.dump_bytecode(bucket)


def install() -> None:
    """Make the peers of this process reuse work."""
    rendering._COMPILED = _Templates()
