"""Lets all processes of a run share compiled templates, also peers that cannot be forked."""

from jinja2 import BytecodeCache, FileSystemBytecodeCache
from jinja2.bccache import Bucket


class Templates(BytecodeCache):
    """A process's own cache, and behind it the files in a folder."""

    def __init__(self, own: BytecodeCache, folder: str) -> None:
        self._own = own
        self._files = FileSystemBytecodeCache(folder)

    def load_bytecode(self, bucket: Bucket) -> None:
        self._own.load_bytecode(bucket)
        if bucket.code is None:
            self._files.load_bytecode(bucket)
            self._own.dump_bytecode(bucket)

    def dump_bytecode(self, bucket: Bucket) -> None:
        self._own.dump_bytecode(bucket)
        self._files.dump_bytecode(bucket)
