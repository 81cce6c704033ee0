"""Requests of hosted members to see their recovery words on the host's screen.

The words are the member's secret key. Others on the Wi-Fi can pose as the host at its local
address, so the words never travel that way. Instead the member's phone shows a number, which they
take to the host. Typing it there shows the words on the host's own screen or terminal.

No API method returns words. So the host's page and command call ``find_asker``, which reads the
members' folders in the host's data folder, ``directory``. The request is part of a member's record.
"""

import secrets
import time
from contextlib import suppress
from pathlib import Path

from lichen.features.hosting import limits, records
from lichen.features.hosting.records import MemberRecord, WordsRequest
from lichen.feed.identity import Identity
from lichen.feed.short_links import parse_code
from lichen.node.errors import ApiError
from lichen.node.runtime.devices import Devices
from lichen.node.runtime.home import Home, load_identity
from lichen.words import N_


def new_request(directory: Path, session: str) -> WordsRequest:
    """Return a request with a number that no open request has, for the caller to save. Blocks.

    ``session`` is the id of the asking phone's session, with which the request ends.
    """
    taken = _open_requests(directory)
    # ``parse_code`` writes the digits as 123-456, the form in which typed ones are looked up.
    while (number := parse_code(f"{secrets.randbelow(10**6):06}")) in taken:
        pass
    return WordsRequest(number, session, time.time() + limits.WORDS_REQUEST_S_MAX)


def open_request(folder: Path, record: MemberRecord) -> WordsRequest | None:
    """Return a member's request; None without one, after it expires or if its phone signs out."""
    request = record.words_request
    if request is None or time.time() >= request.until_s:
        return None
    session_ids = {session.id for session in Devices(folder / "devices").all()}
    return request if request.session in session_ids else None


def find_asker(directory: Path, typed: str) -> tuple[MemberRecord, Identity]:
    """Return the member whose phone shows a number, and their key. Raises ApiError. Blocks."""
    folder = _open_requests(directory).get(parse_code(typed))
    if folder is None:
        hint = N_("The member first asks on their phone, under Settings.")
        raise ApiError("not-found", N_("No request has this number."), hint)
    identity = load_identity(Home(folder))
    if identity is None:
        raise ApiError("damaged", N_("{path} is missing or damaged.", path=Home(folder).secret))
    return records.read_record(folder), identity


def _open_requests(directory: Path) -> dict[str, Path]:
    """Return the folders of the members who ask, by number."""
    folders = {}
    for folder in records.member_folders(directory):
        with suppress(ApiError):  # a damaged record
            if request := open_request(folder, records.read_record(folder)):
                folders[request.number] = folder
    return folders
