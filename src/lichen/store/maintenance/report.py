"""The findings, progress and results of maintenance."""

from collections.abc import Callable, Iterable
from enum import IntEnum
from typing import Literal

import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.words import N_


class Depth(IntEnum):
    """How thoroughly a directory is checked; each depth includes the ones before it."""

    QUICK = 0
    """The structure of the files, and gaps in feeds; only indexes are read."""
    CHAIN = 1
    """Every message's text, id and chain, and the newest signature of each feed."""
    FULL = 2
    """Every signature, and every blob."""


class Damage(msgspec.Struct, frozen=True):
    """One finding of a check.

    ``place`` is a file (``log``, ``local``, ``views``, ``private``) or ``feed``, ``fork`` or
    ``blob``. For a feed, ``sequence`` is the first invalid message. ``words`` is a phrase that says
    what is wrong.
    """

    place: str
    words: str
    feed: FeedId | None = None
    sequence: int = 0
    blob: BlobId | None = None


class Progress(msgspec.Struct, frozen=True):
    """The progress of a long task. ``stage`` is a slug, which the interface translates."""

    stage: str
    count: int
    total: int


class Report(msgspec.Struct):
    """What a check examined and found. It is updated while the check runs."""

    depth: Depth
    messages: int = 0
    feeds: int = 0
    signatures: int = 0
    forks: int = 0
    blobs: int = 0
    damages: list[Damage] = []
    omitted: int = 0
    """How many more damages were found than are listed."""

    @property
    def is_whole(self) -> bool:
        """Whether nothing is damaged."""
        return not self.damages


class RestoredMove(msgspec.Struct, frozen=True, rename="camel"):
    """What became of a host's last backup before a move to another computer, in a restore."""

    state: Literal["moved", "used", "read-only", "late"]
    """Any state but ``moved`` means that the backup was restored like any other."""
    can_publish: bool = False
    """Whether the host may publish without waiting for peers."""
    unconfirmed: int = 0
    """How many members must confirm their newest message in spite of the move."""
    certificates: tuple[str, ...] = ()
    """The copies of the host's own certificates, whose files this computer lacks."""
    interfaces: tuple[str, ...] = ()
    """The IP addresses on which a site listened, and which this computer lacks."""
    left_behind: tuple[str, ...] = ()
    """The names of the members who are not signed in at the present address."""

    def describe(self) -> list[str]:
        """Return phrases for the host."""
        if self.state != "moved":
            return [_NOT_MOVED[self.state]]
        phrases: list[str] = [N_("Your street has moved here. Phones stay signed in.")]
        if self.left_behind:
            phrases = [N_("Your street has moved here."), describe_left_behind(self.left_behind)]
        phrases.append(
            N_("If your backup disk has another path here: lichen identity backups set FOLDER")
        )
        if self.unconfirmed:
            phrases.append(
                N_("Members who must check their newest message: {count}", count=self.unconfirmed)
            )
        phrases += (
            N_("Your certificate is now in {path}. Put the renewed one there.", path=path)
            for path in self.certificates
        )
        phrases += (
            N_("This computer does not have the address {ip}, so the site uses its own.", ip=ip)
            for ip in self.interfaces
        )
        return phrases


def describe_left_behind(names: Iterable[str]) -> str:
    """Return the phrase that names the members whose phones a move may not bring along."""
    return N_(
        "These members have not come to the present address yet. Those who know only the Wi-Fi "
        "address will need a sign-in link: {names}",
        names=", ".join(names),
    )


_NOT_MOVED = {
    "used": N_("This backup was restored before, so everybody has to sign in and confirm."),
    "read-only": N_("The backup disk is read-only, so everybody has to sign in and confirm."),
    "late": N_("The move began over a week ago, so everybody has to sign in and confirm."),
}

UNMARKED = N_(
    "This restore could not leave a mark on the backup disk, which may be full or read-only. So "
    "your old host will not notice it, and will not stop by itself. Never let both computers run, "
    "or everybody's messages can split for good."
)

RESTORED = "restored members"
"""The setting with a ``RestoredMembers``, for the page that follows the restart."""


def describe_reach(time: str) -> str:
    """Return the phrase that says up to which moment a restore reaches."""
    return N_(
        "The restore reaches up to {time}. Later messages come back only from other computers "
        "that have them.",
        time=time,
    )


def describe_unread(count: int) -> str:
    """Return the phrase for the messages that a restore could not read."""
    return N_("Messages that could not be read: {count}.", count=count)


class ReplayedJournal(msgspec.Struct, frozen=True):
    """How many messages a host's journals have added to a restore, and what they could not."""

    messages: int
    feeds: int
    """How many feeds the journals have added that were not in the backup."""
    messages_unread: int
    """How many messages are known to have existed, but could not be read.

    A damaged journal may have had more.
    """
    pictures_unread: int
    is_damaged: bool


SiteLack = Literal["settings", "address", "certificate"]
_SITE_LACKS: dict[SiteLack, str] = {
    "settings": N_(
        "Your site was not restored, since its settings in the backup are damaged or missing. Set "
        "the same address again, so that phones and posters work, and check your limits for "
        "members. See: lichen host start --help"
    ),
    "address": N_(
        "Your site was not restored, since the backup has no public address. To let phones on this "
        "Wi-Fi connect, choose “Host on this Wi-Fi” under Settings, Hosting, or run: "
        "lichen host start --wifi"
    ),
    "certificate": N_(
        "Your site cannot open without your own certificate, which is in no backup. Copy the files "
        "to this computer. To see where: lichen host status"
    ),
}


class RestoredMembers(msgspec.Struct, frozen=True, omit_defaults=True):
    """The members that came back with their host.

    ``empty`` of the ``count`` have only their key. The saved keys of ``lost`` others are damaged.
    """

    count: int
    empty: int
    lost: int
    move: RestoredMove | None = None
    reaches_s: float | None = None
    """The moment up to which the backup and its journals had the host's messages."""
    journal: ReplayedJournal | None = None
    pictures_unread: int = 0
    """The pictures in members' backups that are damaged or missing, counted for each member."""
    are_missing: bool = False
    """The backup is a host's, but the members' folder was not beside it."""
    moved_out: int = 0
    """How many of the ``count`` have moved out, and so need not sign in."""
    has_question: bool = False
    """The members wait until the host says whether anybody was removed after the backup."""
    site_lacks: SiteLack | None = None
    """Why the members' site cannot open: its saved ``settings`` are unreadable, they have no public
    ``address``, or the host's own ``certificate`` is not on this computer."""
    asking: int = 0
    """How many people who wait to be admitted came back, beside the ``count``."""
    is_unmarked: bool = False
    """The backup disk has no mark of this restore, so the old host cannot notice it."""

    @property
    def is_incomplete(self) -> bool:
        """Whether anything could not be read."""
        journal = self.journal
        has_gaps = journal is not None and (journal.is_damaged or journal.pictures_unread > 0)
        has_lost_site = self.are_missing or self.site_lacks == "settings"
        return bool(self.empty or self.lost or self.pictures_unread or has_gaps or has_lost_site)

    @property
    def can_publish(self) -> bool:
        """Whether the host may publish without waiting for peers."""
        return self.move is not None and self.move.can_publish

    def describe(self, moment: Callable[[float], str] | None = None) -> list[str]:
        """Return phrases for the host. With ``moment``, they say how far the restore reaches."""
        phrases = self._describe_members()
        if self.site_lacks:
            phrases.append(_SITE_LACKS[self.site_lacks])
        if moment is not None and self.reaches_s is not None:
            phrases.append(describe_reach(moment(self.reaches_s)))
        phrases += self._describe_damage()
        if self.is_unmarked:
            phrases.append(UNMARKED)
        return phrases

    def _describe_damage(self) -> list[str]:
        journal = self.journal or ReplayedJournal(0, 0, 0, 0, is_damaged=False)
        damaged = N_("The journal of what came after the backup is damaged, cut off or missing.")
        pictures_unread = self.pictures_unread + journal.pictures_unread
        pictures = N_("Copies of pictures that could not be read: {count}.", count=pictures_unread)
        counted = (
            (damaged, journal.is_damaged),
            (describe_unread(journal.messages_unread), journal.messages_unread),
            (pictures, pictures_unread),
        )
        return [phrase for phrase, count in counted if count]

    def _describe_members(self) -> list[str]:
        hosted = self.count - self.moved_out
        back = N_(
            "Members restored: {count}. Each must sign in again, with a link from you or, at a "
            "public address, with their words. Then they check their newest message.",
            count=hosted,
        )
        asking = N_(
            "Requests to join restored: {count}. These people need a sign-in link too.",
            count=self.asking,
        )
        empty = N_(
            "Members without a usable backup: {count}. They have their keys, but get back only "
            "the messages that this computer or others still have.",
            count=self.empty,
        )
        lost = N_(
            "Members whose saved key is damaged: {count}. They need their own words to come back.",
            count=self.lost,
        )
        none = N_(
            "The members that you host were not restored. To get them from your automatic "
            "backups: lichen host restore FOLDER"
        )
        is_moved = self.move is not None and self.move.state == "moved"
        signed_out = () if is_moved else ((back, hosted), (asking, self.asking))
        counted = (*signed_out, (empty, self.empty), (lost, self.lost))
        phrases = self.move.describe() if self.move else []
        phrases += [phrase for phrase, count in counted if count]
        is_silent = not (phrases or self.count) and self.reaches_s is None  # as 0.3.0 saved it
        site = N_("That also brings back your site, without which no phone can connect.")
        return [none, site] if self.are_missing or is_silent else phrases


class Cut(msgspec.Struct, frozen=True):
    """A feed truncated before ``sequence``; ``count`` of its messages were set aside."""

    feed: FeedId
    sequence: int
    count: int


class RepairResult(msgspec.Struct, frozen=True):
    """What a repair did. ``kept`` is the folder with the removed data, if any.

    ``unread`` counts messages that could not be read at all. ``is_guarded``: publishing waits
    until peers were asked for the own feed.
    """

    kept: str = ""
    messages: int = 0
    aside: int = 0
    unread: int = 0
    cuts: tuple[Cut, ...] = ()
    blobs: int = 0
    is_log_new: bool = False
    is_local_new: bool = False
    are_views_dropped: bool = False
    is_guarded: bool = False
