"""Forms: reading them within limits, and handling duplicates.

``application.py`` reads a page's form with ``open_form``, and runs the page through a
``FormDeduplicator``, unless the form is from a browser's outbox (``items.py``). A large form with
files is first *spooled*: received into a temporary file. It is parsed into memory only when it gets
a share of the budget for uploads (``upload_budget.py``).

A form carries a random token (``once``). If it is sent twice, by a double click or a reload, the
second request gets the first one's response, so nothing is published twice. This applies only to
identical content: going back and changing a field makes a new form. A form without a token is
deduplicated only while it is being handled.
"""

import asyncio
import hashlib
import secrets
from collections import OrderedDict
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from tempfile import SpooledTemporaryFile
from typing import BinaryIO, cast

import msgspec
from starlette.datastructures import UploadFile
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.types import Message, Scope

from lichen.node.attachments.fields import join_fields
from lichen.node.interface.page import Answer, Moved, Upload
from lichen.web import limits
from lichen.web.upload_budget import upload_budget

ONCE_FIELD = "once"
FORM_NOTE = "form-note"
"""The field and header with the id of one sending of a form; see ``static/unsent_notes.js``."""
NOTE_CHARACTERS_MAX = 40
"""The longest such id to keep."""
TOO_LARGE = 413
DISK_FULL = 507
_UPLOAD_LIMIT = "lichen.upload_limit"
"""The key in a request's ASGI scope under which ``limit_uploads`` stores its limit."""

Form = tuple[dict[str, str], dict[str, Upload]]
"""A form's text fields and its files, each by name."""


def draw_once() -> str:
    """Return a token for a new form."""
    return secrets.token_urlsafe(12)


class FormDeduplicator:
    """The answers to the latest forms, by a digest of their content. A restart forgets them."""

    __slots__ = ("_answers",)

    def __init__(self) -> None:
        self._answers: OrderedDict[bytes, asyncio.Future[Answer]] = OrderedDict()

    async def answer(
        self,
        path: str,
        fields: Mapping[str, str],
        uploads: Mapping[str, Upload],
        handle: Callable[[], Awaitable[Answer]],
    ) -> Answer:
        """Handle a form, or return the earlier answer if it is a duplicate.

        Only accepted forms are remembered, which are those that redirect (``Moved``). One that came
        back with an error may be sent again.
        """
        # Hashing a photograph would block the event loop for too long.
        digest = (
            await asyncio.to_thread(_digest, path, fields, uploads)
            if uploads
            else _digest(path, fields, uploads)
        )
        earlier = self._answers.get(digest)
        if earlier is not None:
            # The shield keeps a cancelled duplicate from cancelling the future that others share.
            return await asyncio.shield(earlier)
        future: asyncio.Future[Answer] = asyncio.get_running_loop().create_future()
        self._answers[digest] = future
        try:
            answer = await handle()
        except BaseException as error:
            self._answers.pop(digest, None)
            future.set_exception(error)
            future.exception()  # or asyncio would log it as unretrieved, if no duplicate waits
            raise
        future.set_result(answer)
        if not isinstance(answer, Moved) or not fields.get(ONCE_FIELD):
            self._answers.pop(digest, None)
        while len(self._answers) > limits.ONCE_MAX:
            self._answers.popitem(last=False)
        return answer


def limit_uploads(scope: Scope, bytes_max: int) -> None:
    """Give a request a lower limit for a form with files, as a host does for its members."""
    scope[_UPLOAD_LIMIT] = bytes_max


def upload_limit(request: Request) -> int:
    """Return how many bytes of files a request may have."""
    return int(request.scope.get(_UPLOAD_LIMIT, limits.UPLOAD_BYTES_MAX))


@asynccontextmanager
async def open_form(request: Request, folder: Path | None = None) -> AsyncIterator[Form]:
    """Yield a form's fields and files, which count against the budget until the block ends.

    A large form waits in ``folder``, by default the system's temporary one.
    If a field is repeated, the last value wins.
    If a field has several files, the second is at ``NAME 2``, the third at ``NAME 3``, and so on.
    A composer's attachments are joined to its text.
    Raises Starlette's HTTPException if the body is not a form or is too large, or if the disk is
    full, since uploads are spooled to it.
    """
    has_files = request.headers.get("content-type", "").startswith("multipart/")
    bytes_max = (
        request.scope.get(_UPLOAD_LIMIT, limits.BODY_BYTES_MAX)
        if has_files
        else limits.TYPED_BYTES_MAX
    )
    length = request.headers.get("content-length", "")
    if length.isdecimal() and int(length) > bytes_max:
        raise HTTPException(TOO_LARGE)  # before reading any of it
    # A request need not state its length, so the bytes are also counted as they arrive.
    body = limit_body(request, bytes_max)
    async with AsyncExitStack() as cleanup:
        try:
            form = await (_spool_and_parse(body, folder, cleanup) if has_files else _parse(body))
        except OSError as error:
            raise HTTPException(DISK_FULL) from error
        # A rendered page may still refer to the files; see ``drop_tracebacks``.
        _fields, uploads = form
        cleanup.callback(uploads.clear)
        yield form


def drop_tracebacks(values: Iterable[object]) -> None:
    """Drop the tracebacks of the errors among ``values``, and of any value's ``fault``.

    The frames of a traceback refer to a form's files, and a rendered page refers to the error from
    reference cycles. So the files would stay in memory until a full garbage collection, which a
    host (a computer that runs the peers of many members) postpones.
    """
    for value in values:
        error = getattr(value, "fault", value)
        while isinstance(error, Exception):
            error.__traceback__ = None
            error = error.__context__


async def read_fields(request: Request) -> dict[str, str]:
    """Return a form's fields, without its files. Raises HTTPException like ``open_form``."""
    async with open_form(request) as (fields, _uploads):
        return fields


async def _spool_and_parse(body: Request, folder: Path | None, cleanup: AsyncExitStack) -> Form:
    """Receive a whole body, wait for memory in the budget if it is large, and parse it.

    The memory stays reserved until ``cleanup`` closes. Starlette's own spooling would not do: it
    keeps each file of up to 1 MiB in memory.
    """
    directory = str(folder) if folder else None
    with SpooledTemporaryFile(limits.SMALL_FORM_BYTES_MAX, dir=directory) as file:
        spool = UploadFile(cast("BinaryIO", file))  # it uses a thread once the file is on disk
        async for piece in body.stream():
            await spool.write(piece)
        if (size := file.tell()) > limits.SMALL_FORM_BYTES_MAX:
            await cleanup.enter_async_context(upload_budget().reserve(size))
        await spool.seek(0)

        async def receive() -> Message:
            piece = await spool.read(limits.SMALL_FORM_BYTES_MAX)
            return {"type": "http.request", "body": piece, "more_body": bool(piece)}

        return await _parse(Request(body.scope, receive))


async def _parse(body: Request) -> Form:
    """Read a form into memory, as ``open_form`` describes. Raises HTTPException."""
    fields: dict[str, str] = {}
    uploads: dict[str, Upload] = {}
    try:
        async with body.form(
            max_fields=limits.FORM_FIELDS_MAX,
            max_files=limits.FORM_FIELDS_MAX,
            max_part_size=limits.TYPED_BYTES_MAX,
        ) as form:
            for name, value in form.multi_items():
                if not isinstance(value, UploadFile):
                    # A browser sends line breaks as CR LF; messages have LF.
                    fields[name] = value.replace("\r\n", "\n")
                elif value.size or value.filename:  # else no file was chosen
                    upload_name = name
                    number = 1
                    while upload_name in uploads:
                        number += 1
                        upload_name = f"{name} {number}"
                    uploads[upload_name] = await _read_upload(value, value.size or 0)
    except HTTPException as error:
        if "maximum size" not in error.detail:
            raise
        # Starlette reports an oversized field only in its message.
        raise HTTPException(TOO_LARGE) from error
    # The limits above count encoded bytes. This one counts the characters of all fields together.
    if sum(map(len, fields.values())) > limits.FORM_BYTES_MAX:
        raise HTTPException(TOO_LARGE)
    # A composer shows the file links at the end of its text apart from it. Pages get one text.
    return join_fields(fields), uploads


async def _read_upload(file: UploadFile, size: int) -> Upload:
    if size > limits.UPLOAD_BYTES_MAX:
        raise HTTPException(TOO_LARGE)
    # Read the exact size: reading to the end may briefly hold two copies.
    return Upload(file.filename or "", await file.read(size))


def _digest(path: str, fields: Mapping[str, str], uploads: Mapping[str, Upload]) -> bytes:
    """Return a hash of a form's content, without copying its files."""
    digest = hashlib.sha256(msgspec.msgpack.encode((path, fields)))
    for name, upload in uploads.items():
        digest.update(msgspec.msgpack.encode((name, upload.name, len(upload.data))))
        digest.update(upload.data)
    return digest.digest()


def limit_body(request: Request, bytes_max: int) -> Request:
    """Return the request with a body that raises HTTPException when it is too large."""
    size = 0

    async def receive_some() -> Message:
        nonlocal size
        message = await request.receive()
        size += len(message.get("body", b""))
        if size > bytes_max:
            # uvicorn discards the rest, so that the browser gets to see the response.
            raise HTTPException(TOO_LARGE)
        return message

    return Request(request.scope, receive_some)
