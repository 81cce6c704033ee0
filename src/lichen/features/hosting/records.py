"""What a host saves: its terms, and a record in each member's data folder.

    hosting/terms.json
    hosting/hold.json      when phones could last connect, and the questions for the owner
    hosting/members/ID/    an ordinary data folder, with member.json
    hosting/deleted/ID     an empty file, which permits deleting that member's backups
    hosting/site/          the public address, the former ones, and their certificates
    hosting/wifi/          the address on the Wi-Fi, and its certificate

A member's folder has its name only while it is complete. All functions block.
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
    """A link that works once. Its token is not saved."""

    digest: str
    until_s: float
    name: str = ""
    """Who may move here with it."""
    local_host: str = ""
    """The only address at which it works, if that is a local one."""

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
    withdrawn: tuple[FeedId, ...] = ()
    """The posters that the notice has ended. Taking it back revives them."""
    consents: tuple[Link, ...] = ()
    """The open links to move here."""
    public_since_s: float = 0
    """When the present public address was set."""


class HoldRecord(msgspec.Struct, frozen=True):
    """What ``hold.py`` saves. No backup has it, since it describes this computer."""

    seen_s: float
    """When phones could last connect."""
    answered_s: float = 0
    """When the owner last said that this Lichen runs only here."""
    marks: frozenset[str] = frozenset()
    """The marks on the backup disk that are not those of another computer."""
    elsewhere: Literal["", "asked", "yes"] = ""
    cause: Literal["", "marked", "missing", "long"] = ""
    """Why ``elsewhere`` was asked."""
    removals: Literal["", "asked", "yes"] = ""
    is_unmarked: bool = False
    """The restore that made this host could not mark the backup disk."""


class Ask(Hidden, frozen=True):
    """A request to join a circle, until the member's peer has entered it."""

    circle: MsgId
    request: SignedRequest
    state: str = "new"
    """``new`` until it is forwarded, and then the helper's answer."""
    place: str = ""
    """The house number for their profile."""

    @property
    def is_refused(self) -> bool:
        """Whether the last answer was a refusal."""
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
    """How that session began."""
    claim: str = ""
    """The digest of the cookie that the other browser was given."""


class AddedBrowser(Hidden, frozen=True):
    """A browser that was added with a code, of which the member's other browsers are told."""

    session: str
    name: str
    at_s: float
    seen_by: tuple[str, ...] = ()
    """The ids of the sessions that need no more notice."""
    dismissed_s: float | None = None
    """When a browser first put the notice away. Sessions that begin later get none."""
    has_words: bool = False
    """It signed in with the recovery words, so it can do that again after any sign-out."""


class MemberRecord(Hidden, frozen=True):
    """What the host knows of a member without opening their peer."""

    feed: FeedId
    name: str
    state: Literal["asking", "active", "leaving", "left"]
    """It changes only in this order."""
    since_s: float
    """When that state began."""
    ask: Ask | None = None
    is_unconfirmed: bool = False
    """The key may have been used elsewhere, so it signs nothing until the member confirms."""
    is_used_elsewhere: bool = False
    """The reason for that is a message which this peer has not signed."""
    is_removed: bool = False
    has_moved_away: bool = False
    """Hosting has ended because they moved away from their last circle."""
    has_words: bool = False
    has_seen_words: bool = True
    """The words may have been shown, checked or not. Records of 0.3.0 do not say."""
    was_left_alone: bool = False
    """The host was away, so the key signs nothing until the member says where they use it."""
    used_bytes: int = 0
    """As of the last stop of the peer."""
    last_sequence: int = 0
    """The end of the feed when the member left."""
    sign_in: Link | None = None
    former_host: str = ""
    """The address that their phones know, until one of them has come to the main one."""
    carried: Mapping[str, str] = {}
    """For each local session that was carried to a public address, the id of the one there."""
    words_request: WordsRequest | None = None
    request_link: RequestLink | None = None
    moved_from: tuple[str, ...] = ()
    """The ids of the sessions that such a link has ended."""
    added_browsers: tuple[AddedBrowser, ...] = ()
    delivery: Delivery | None = None
    is_stolen: bool = False
    """A circle has replaced the key and removed it for good, so only the host's link signs in."""

    @property
    def needs_site(self) -> bool:
        """Whether they are hosted, wait for that, or have yet to take their words along."""
        if self.is_stolen or self.has_moved_away:
            return False
        if self.state == "asking":
            return not (self.ask and self.ask.is_refused)
        took_words = self.has_words or (self.has_seen_words and not self.is_removed)
        return self.state == "active" or not took_words


def sessions_in(folder: Path) -> Devices:
    """Return the signed-in browsers in a member's folder."""
    return Devices(folder / "devices")


def needs_address(record: MemberRecord, sessions: Devices) -> bool:
    """Return whether somebody needs the site, but is not signed in at the main address."""
    return record.needs_site and bool(record.former_host or not sessions.all())


def members_folder(directory: Path) -> Path:
    """Return the folder of all members in a host's data folder."""
    return directory / MEMBERS_FOLDER


def member_folders(directory: Path) -> list[Path]:
    """Return the complete folders of a host's members."""
    return sorted(each for each in members_folder(directory).glob("*") if _is_id(each.name))


def incomplete_folder(directory: Path) -> Path:
    """Return a path at which to prepare a member's folder."""
    return members_folder(directory) / f"{INCOMPLETE_PREFIX}{secrets.token_hex(6)}"


def complete_folder(folder: Path, record: MemberRecord) -> Path:
    """Give a prepared folder its record and its name, and return that. Raises ApiError."""
    save_record(folder, record)
    return _rename(folder, folder.name.removeprefix(INCOMPLETE_PREFIX))


def was_deleted(directory: Path, name: str) -> bool:
    """Return whether a host has deleted the member's folder with a name."""
    return bool(_is_id(name)) and (directory / FOLDER / "deleted" / name).exists()


def delete_folder(folder: Path) -> None:
    """Delete a member's folder. Raises ApiError."""
    mark = folder.parent.with_name("deleted") / folder.name  # the next backup deletes theirs
    with suppress(OSError):  # deleting must work on a full disk
        make_folder(mark.parent)
        write_file(mark, b"")
    remove_folder(_rename(folder, INCOMPLETE_PREFIX + folder.name))


def delete_incomplete(directory: Path) -> None:
    """Delete the folders that a killed process was preparing or deleting."""
    for each in members_folder(directory).glob(f"{INCOMPLETE_PREFIX}*"):
        if _is_id(each.name.removeprefix(INCOMPLETE_PREFIX)):
            remove_folder(each)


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
    """Return the hold of a host. If it is damaged, the host counts as long away."""
    if not (directory / HOLD_FILE).exists():
        # A host of 0.3.0 has none, but each run of a member's peer has written to their folder.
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
