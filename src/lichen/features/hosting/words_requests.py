"""Requests of members at a local address to see their recovery words.

Others on the Wi-Fi can pose as the host there, so the words never travel that way. The phone shows
a number, with which the host's own screen or terminal shows the words. No method returns them.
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
    """Return a request whose number no other member of a host has. Blocks."""
    taken = _open_requests(directory)
    while (number := parse_code(f"{secrets.randbelow(10**6):06}")) in taken:
        pass
    return WordsRequest(number, session, time.time() + limits.WORDS_REQUEST_S_MAX)


def open_request(folder: Path, record: MemberRecord) -> WordsRequest | None:
    """Return a member's request, unless it has expired or its phone is signed out."""
    request = record.words_request
    if request is None or time.time() >= request.until_s:
        return None
    sessions = {each.id for each in Devices(folder / "devices").all()}
    return request if request.session in sessions else None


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
    found = {}
    for folder in records.member_folders(directory):
        with suppress(ApiError):
            if request := open_request(folder, records.read_record(folder)):
                found[request.number] = folder
    return found
