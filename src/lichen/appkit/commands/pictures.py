"""Stores the picture that a command's option names."""

from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from lichen.sdk.cli import Client


async def attach_picture(client: "Client", file: Path, *, is_private: bool) -> str:
    """Store a file as a blob, encrypted if ``is_private``, and return its link. Raises ApiError."""
    from lichen.api.requests.blobs import AttachFile  # noqa: PLC0415 (rarely needed)

    # The peer reads the file, and may run in another working folder.
    return (await AttachFile(str(Path.cwd() / file), is_private).call(client)).link
