"""Audio and video files with the layout of real recorders, but without real samples."""

SAMPLES = b"hdlr\0\0\0\0\0\0\0\0vide\xa9xyz" * 1000
"""The samples contain bytes that may count only in the metadata of a recording."""


def box(name: bytes, *parts: bytes) -> bytes:
    body = b"".join(parts)
    return (len(body) + 8).to_bytes(4) + name + body


PLACE = box(b"udta", box(b"\xa9xyz", b"\0\x12\x15\xc7+52.5200+013.4050/"))


def mp4(*tracks: bytes, brand: bytes = b"mp42", beside: bytes = b"") -> bytes:
    """Return a recording whose description follows its samples."""
    described = (box(b"trak", box(b"mdia", box(b"hdlr", bytes(8), track))) for track in tracks)
    return box(b"ftyp", brand, bytes(4)) + box(b"mdat", SAMPLES) + box(b"moov", *described, beside)
