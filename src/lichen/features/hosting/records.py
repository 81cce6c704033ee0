"""What a host saves: its terms, its hold, and a record in each member's data folder.

A host runs a peer for each member, who uses it in a browser. A *session* is one signed-in browser,
and a member's *words* are their secret key as recovery words. ``directory`` is the host's data
folder, which has:

    hosting/terms.json     the host's limits; hosting is on while this file exists
    hosting/hold.json      when phones could last connect, and the questions for the owner
    hosting/members/ID/    an ordinary data folder, with member.json
    hosting/deleted/ID     an empty file, which permits deleting that member's backups
    hosting/site/          the public address, the former ones, and their certificates
    hosting/wifi/          the address on the Wi-Fi, and its certificate

A member's folder is prepared and deleted under a name with ``INCOMPLETE_PREFIX``, so a killed
process leaves no half member. The structs' fields are the keys of the JSON files, and ``Hidden``
keeps their values out of logs. Fields that end in ``_s`` are Unix times. All functions block.
"""

import hashlib
import re
import secrets
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Literal

import msgspec

from lichen.features.hosting import FOLDER, limits
from lichen.features.hosting.delivery import Delivery
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posters import SignedRequest
from lichen.node.errors import ApiError, cannot_write
from lichen.node.runtime.devices import Devices
from lichen.node.runtime.home import MEMBER_FILE, TERMS_FILE
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.member_folders import INCOMPLETE_PREFIX, MEMBER_ID_PATTERN, MEMBERS_FOLDER
from lichen.system.files import (
    flush_folder,
    make_folder,
    remove_file,
    remove_folder,
    replace_file,
    write_file,
)
from lichen.words import N_

FORMER = "former-"
"""How the names of the former addresses' files begin."""
REACHED_FILE = "reached"
"""Names the last public origin at which a request has arrived."""
HOLD_FILE = f"{FOLDER}/hold.json"
_is_id = re.compile(MEMBER_ID_PATTERN).fullmatch


class Link(msgspec.Struct, frozen=True):
    """A link that works once, to sign in or to move here. Only the hash of its token is saved."""

    digest: str
    until_s: float
    name: str = ""
    """The name of the person who may move here with it; empty for a sign-in link."""
    local_host: str = ""
    """The private IP address at which alone it works, or "" for the public addresses.

    Others on the Wi-Fi can pose as a private address, so a link made for one works nowhere else.
    """

    def accepts(self, token: str, now_s: float, local_host: str = "") -> bool:
        """Return whether a token is this link's, has not expired, and works at an address."""
        is_valid = self.digest == token_digest(token) and now_s < self.until_s
        return is_valid and self.local_host == local_host


def new_link(until_s: float, name: str = "", local_host: str = "") -> tuple[str, Link]:
    """Return a random token and its link."""
    token = secrets.token_hex(16)
    return token, Link(token_digest(token), until_s, name, local_host)


def token_digest(token: str) -> str:
    """Return what is saved in place of a token."""
    return hashlib.sha256(token.encode("utf-8", "replace")).hexdigest()


class Terms(Hidden, frozen=True):
    """What the host has chosen."""

    members_max: int = limits.MEMBERS_DEFAULT
    quota_bytes: int = limits.QUOTA_BYTES_DEFAULT
    ends_s: float | None = None
    """The announced end of hosting, or None."""
    withdrawn: tuple[FeedId, ...] = ()
    """The ids of the posters (links for joining) that the announced end has closed.

    Cancelling the end revives them.
    """
    consents: tuple[Link, ...] = ()
    """The open links to move here."""
    public_since_s: float = 0
    """When the present public address was set. Phones can follow from the Wi-Fi for a while."""


class HoldRecord(msgspec.Struct, frozen=True):
    """The state of the hold: a pause in all signing until the owner answers (``hold.py``).

    No backup has it, since it describes this computer. Each question is "asked", answered with
    "yes", or "" if it is not open.
    """

    seen_s: float
    """When phones could last connect."""
    answered_s: float = 0
    """When the owner last said that this Lichen runs only here."""
    marks: frozenset[str] = frozenset()
    """The marks of restores on the backup disk that are known not to be another computer's."""
    elsewhere: Literal["", "asked", "yes"] = ""
    """The question whether the host has been set up on another computer."""
    cause: Literal["", "marked", "missing", "long"] = ""
    """Why ``elsewhere`` was asked: a new mark, a missing backup disk, or a long absence."""
    removals: Literal["", "asked", "yes"] = ""
    """The question whether anybody was removed from a circle after the restored backup."""
    is_unmarked: bool = False
    """The restore that made this host could not mark the backup disk."""


class Ask(Hidden, frozen=True):
    """A request to join a circle, until the member's peer has entered it."""

    circle: MsgId
    request: SignedRequest
    state: str = "new"
    """A request is "new" until it is forwarded.

    Then it is "waiting", "admitted", "withdrawn" or a refusal.
    """
    place: str = ""
    """The house number for their profile."""

    @property
    def is_refused(self) -> bool:
        """Whether the request was refused, or withdrawn by its sender."""
        return self.state not in ("new", "waiting", "admitted")


class WordsRequest(Hidden, frozen=True):
    """A member's request to see their words on the host's screen."""

    number: str
    """The six digits that their phone shows."""
    session: str
    """The id of that phone's session, with which the request ends."""
    until_s: float


class RequestLink(Hidden, frozen=True):
    """A link that moves a waiting request to another browser. Its token is not saved."""

    digest: str
    origin: str
    """The only address at which it works."""
    session: str
    """The id of the session that has made it, with which it ends."""
    way: str
    """How that session began, such as "poster"."""
    claim: str = ""
    """The hash of the cookie that the other browser was given; empty until it sends the form."""


class AddedBrowser(Hidden, frozen=True):
    """A browser that has newly signed in, of which the member's other browsers are told."""

    session: str
    name: str
    at_s: float
    seen_by: tuple[str, ...] = ()
    """The ids of the sessions that need no more notice."""
    dismissed_s: float | None = None
    """When a browser first put the notice away. Sessions that begin later get none."""
    has_words: bool = False
    """The browser signed in with the recovery words, so it can do that again after any sign-out."""


class MemberRecord(Hidden, frozen=True):
    """What the host knows of a member without opening their peer."""

    feed: FeedId
    name: str
    state: Literal["asking", "active", "leaving", "left"]
    """The state changes only in this order."""
    since_s: float
    """When that state began."""
    ask: Ask | None = None
    """The member's request to join a first or a further circle."""
    is_unconfirmed: bool = False
    """The key may have been used elsewhere, so it signs nothing until the member confirms."""
    is_used_elsewhere: bool = False
    """``is_unconfirmed`` was set because a message arrived which this peer has not signed."""
    is_removed: bool = False
    """The host has ended their hosting."""
    has_moved_away: bool = False
    """Hosting has ended because they moved away from their last circle."""
    has_words: bool = False
    """The member has proved that they have their words."""
    has_seen_words: bool = True
    """The words may have been shown. It defaults to True because records of 0.3.0 do not say."""
    was_left_alone: bool = False
    """The host was away, so the key signs nothing until the member says where they use it."""
    used_bytes: int = 0
    """The size of their messages and uploads, as of the last stop of the peer."""
    last_sequence: int = 0
    """The end of the feed when the member left."""
    sign_in: Link | None = None
    """The newest sign-in link from the host, until it is used."""
    former_host: str = ""
    """The earlier host name that their phones know, until one has come to the main address."""
    carried: Mapping[str, str] = {}
    """For a browser with a session at both a local and a public address: local id to public id."""
    words_request: WordsRequest | None = None
    request_link: RequestLink | None = None
    moved_from: tuple[str, ...] = ()
    """The ids of the sessions that a ``request_link`` has ended."""
    added_browsers: tuple[AddedBrowser, ...] = ()
    delivery: Delivery | None = None
    """Lets a browser fetch its new session again if the response with the cookie was lost."""
    is_stolen: bool = False
    """A circle has declared the key stolen, so only the host's link signs in."""

    @property
    def needs_site(self) -> bool:
        """Whether they are hosted, wait for that, or have yet to take their words along."""
        if self.is_stolen or self.has_moved_away:
            return False
        if self.state == "asking":
            return not (self.ask and self.ask.is_refused)
        # For somebody whom the host has removed, having seen the words is not enough.
        took_words = self.has_words or (self.has_seen_words and not self.is_removed)
        return self.state == "active" or not took_words


def sessions_in(folder: Path) -> Devices:
    """Return the signed-in browsers in a member's folder."""
    return Devices(folder / "devices")


def needs_address(record: MemberRecord, sessions: Devices) -> bool:
    """Return whether somebody needs the site, but has no session or only an earlier address."""
    return record.needs_site and bool(record.former_host or not sessions.all())


def members_folder(directory: Path) -> Path:
    """Return the folder of all members in a host's data folder."""
    return directory / MEMBERS_FOLDER


def member_folders(directory: Path) -> list[Path]:
    """Return the complete folders of a host's members."""
    return sorted(folder for folder in members_folder(directory).glob("*") if _is_id(folder.name))


def incomplete_folder(directory: Path) -> Path:
    """Return a path at which to prepare a member's folder."""
    return members_folder(directory) / f"{INCOMPLETE_PREFIX}{secrets.token_hex(6)}"


def complete_folder(folder: Path, record: MemberRecord) -> Path:
    """Give a prepared folder its record and final name, and return its path. Raises ApiError."""
    save_record(folder, record)
    return _rename(folder, folder.name.removeprefix(INCOMPLETE_PREFIX))


def was_deleted(directory: Path, name: str) -> bool:
    """Return whether a host has deleted the member's folder with a name."""
    return bool(_is_id(name)) and (directory / FOLDER / "deleted" / name).exists()


def delete_folder(folder: Path) -> None:
    """Delete a member's folder. Raises ApiError."""
    # This file lets the next backup delete the member's backups. A missing folder alone does not,
    # since it may have been lost with a disk.
    deletion_mark = folder.parent.with_name("deleted") / folder.name
    with suppress(OSError):  # deleting must work on a full disk
        make_folder(deletion_mark.parent)
        write_file(deletion_mark, b"")
    remove_folder(_rename(folder, INCOMPLETE_PREFIX + folder.name))


def delete_incomplete(directory: Path) -> None:
    """Delete the folders that a killed process was preparing or deleting."""
    for folder in members_folder(directory).glob(f"{INCOMPLETE_PREFIX}*"):
        if _is_id(folder.name.removeprefix(INCOMPLETE_PREFIX)):
            remove_folder(folder)


def read_record(folder: Path) -> MemberRecord:
    """Return a member's record. Raises ApiError."""
    return _read(folder / MEMBER_FILE, MemberRecord)


def save_record(folder: Path, record: MemberRecord) -> None:
    """Replace a member's record durably. Raises ApiError."""
    _save(folder / MEMBER_FILE, record)


def read_terms(directory: Path) -> Terms:
    """Return the terms of a host. Raises ApiError."""
    return _read(directory / TERMS_FILE, Terms)


def save_terms(directory: Path, terms: Terms) -> None:
    """Replace the terms durably, which also turns hosting on. Raises ApiError."""
    _save(directory / TERMS_FILE, terms)


def read_hold(directory: Path, now_s: float) -> HoldRecord:
    """Return the hold of a host. If it is damaged, the host counts as long away, to be safe."""
    if not (directory / HOLD_FILE).exists():
        # A host of 0.3.0 has none, but each run of a member's peer has written to their folder.
        # Unpacking or copying a folder can put those times in the future.
        changed_s = []
        for file in members_folder(directory).glob(f"*/{LOCAL_FILE}*"):
            with suppress(OSError):
                changed_s.append(file.stat().st_mtime)
        return HoldRecord(min(now_s, max(changed_s, default=now_s)))
    try:
        return _read(directory / HOLD_FILE, HoldRecord)
    except ApiError:
        return HoldRecord(0)


def save_hold(directory: Path, record: HoldRecord) -> None:
    """Replace the hold durably. Raises ApiError."""
    _save(directory / HOLD_FILE, record)


def delete_hold(directory: Path) -> None:
    """Delete the hold. Raises ``OSError``."""
    remove_file(directory / HOLD_FILE)


def _read[Saved: ("Terms", "HoldRecord", "MemberRecord")](file: Path, kind: type[Saved]) -> Saved:
    try:
        return msgspec.json.decode(file.read_bytes(), type=kind)
    except OSError, ValueError:
        raise ApiError("damaged", N_("{path} is missing or damaged.", path=file)) from None


def _save(file: Path, value: Terms | HoldRecord | MemberRecord) -> None:
    try:
        make_folder(file.parent)
        write_file(file, msgspec.json.encode(value))
    except OSError as error:
        raise cannot_write(file.parent, error) from error


def _rename(folder: Path, name: str) -> Path:
    try:
        replace_file(folder, folder.with_name(name))
        flush_folder(folder.parent)
    except OSError as error:
        raise cannot_write(folder.parent, error) from error
    return folder.with_name(name)
