"""The page size of a database: finding it without the header, and changing it in a restore.

A hosted member's databases have small pages, and those of other peers larger ones
(``schema.page_bytes_at``). Nothing else differs, and a store opens files of either size. Offsets
and numbers here are from the SQLite file format, section 1.6.
"""

import os
import struct
from contextlib import closing, suppress
from pathlib import Path

import apsw

from lichen.store.schema import SMALL_PAGE_BYTES, Schema, connect, delete_database, page_bytes_at
from lichen.system.files import flush_file, replace_file

SAMPLE_BYTES = 4 * 1024 * 1024
"""How much of a damaged file is read to find its page size."""
TABLE_PAGE_TYPES = (0x05, 0x0D)
"""The first byte of an inner page and of a leaf of a table."""
_PAGE_TYPES = (*TABLE_PAGE_TYPES, 0x02, 0x0A)
"""The first byte of any page of a table or an index."""
_PAGE_HEADER = struct.Struct(">BHHH")
"""A page's type, the offset of its first free block, its number of cells, and their offset."""


def find_page_bytes(path: Path, schema: Schema) -> int:
    """Return the page size of a damaged file: that of a member, or the usual one of its kind.

    The size in the file's header may be lost, so this counts where pages begin. Most small pages
    begin at offsets that would lie inside a usual page.
    """
    with path.open("rb") as file:
        sample = file.read(SAMPLE_BYTES)
    small_pages = usual_pages = 0
    for offset in range(0, len(sample) - _PAGE_HEADER.size, SMALL_PAGE_BYTES):
        if offset % schema.page_bytes:
            small_pages += _begins_page(sample, offset, SMALL_PAGE_BYTES)
        else:
            usual_pages += _begins_page(sample, offset, schema.page_bytes)
    return SMALL_PAGE_BYTES if small_pages > usual_pages else schema.page_bytes


def _begins_page(sample: bytes, offset: int, page_bytes: int) -> bool:
    """Return whether the bytes at an offset can be the header of a page of a table or index."""
    page_type, free_at, cell_count, cells_at = _PAGE_HEADER.unpack_from(sample, offset)
    pointers_end = _PAGE_HEADER.size + 2 * cell_count
    has_room = free_at < page_bytes and pointers_end < cells_at <= page_bytes
    return page_type in _PAGE_TYPES and has_room


def fit_pages(path: Path, schema: Schema) -> None:
    """Rewrite a closed database with the page size of ``page_bytes_at``, if it has another one.

    The file keeps its pages if SQLite cannot rewrite it, as on a disk without room for a second
    copy: the size only affects costs. Raises ``OSError``.
    """
    rewritten = path.with_name(f"{path.name}.pages")
    delete_database(rewritten)  # left by a kill
    page_bytes = page_bytes_at(path, schema)
    try:
        with suppress(apsw.Error):
            with closing(connect(path, apsw.SQLITE_OPEN_READWRITE)) as db:
                if db.pragma("page_size") == page_bytes:
                    return
                rewritten.touch(0o600)  # SQLite would follow the umask
                db.pragma("page_size", page_bytes)
                db.execute("VACUUM INTO CAST(? AS TEXT)", (os.fsencode(rewritten.absolute()),))
            flush_file(rewritten)
            replace_file(rewritten, path)
    finally:
        delete_database(rewritten)
