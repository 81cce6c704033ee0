"""Warnings and progress messages about the state of a repository.

A repository is *incomplete* if this peer knows that it lacks, or cannot read, something that may
hold newer pushes: packs, messages or a key. ``is_complete`` decides that for exit codes, and
``warnings_of`` names each such cause. Git, the commands and the pages show the warnings, and still
give the older state.

A ``Mirror`` is this peer's bare repository, built from pushes (messages) and their *packs* (files
of git objects). Its ``lineage`` has the histories of a fork's upstreams, and last its own. In the
texts for users, a mirror is a peer that replicates feeds for others. A ref is *behind* if a newer
push to it lacks objects. A *republication* is a maintainer's message that replaces former
maintainers' messages and packs. A push is *late* if its author did not know of a change of the team
that makes it a mere proposal, or if its private circle has *silenced* (hidden) it.
"""

from collections.abc import Iterable, Iterator

from lichen.apps.git.content import HEADS
from lichen.apps.git.repos import checks
from lichen.apps.git.repos.mirror import Mirror
from lichen.apps.git.repos.queries import SHOWN_MAX, is_blocked, name_people
from lichen.apps.git.team.fetch_command import fetch_command
from lichen.apps.git.team.readers import roles_of
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.sdk import Peer, to_json
from lichen.words import N_, N_many, Phrase

QUOTA_HINT = N_("Raise the quota with lichen git quota, or free space with lichen git forget.")
PRIVATE_PACKS = N_(
    "A mirror must follow every reader of a private repository, including you: it takes its files "
    "only from those, when they push, and gives them only to those. It then learns who pushes, "
    "when and how much, and its follows are public. It cannot read the files."
)
_REASONS = {str(reason): reason for reason in (checks.TOO_LARGE, checks.NO_PACK, checks.NO_MODULES)}
"""A refusal's reason is saved as plain text. This gives Lichen's own their translations back."""


def encode_phrases(texts: Iterable[str]) -> list[JsonValue]:
    """Return phrases as JSON, for the caller to translate."""
    return [to_json(text.to_json()) if isinstance(text, Phrase) else text for text in texts]


def warnings_of(peer: Peer, mirror: Mirror) -> list[Phrase]:
    """Return what is missing, refused or in conflict, with remedies; empty if all is well."""
    warnings = [
        *_pack_warnings(peer, mirror),
        *_feed_warnings(peer, mirror),
        *_cut_off_warnings(peer, mirror),
    ]
    if behind := mirror.resolved.behind:
        names = ", ".join(sorted({claim.name.removeprefix(HEADS) for claim in behind})[:SHOWN_MAX])
        warnings.append(
            N_("Not up to date, because objects are missing or were refused: {names}.", names=names)
        )
    if mirror.trust.threshold > 1 and mirror.resolved.proposals and not mirror.refs:
        count = mirror.trust.threshold
        warnings.append(
            N_(
                "No branch has been pushed by {count} maintainers yet; see lichen git who.",
                count=count,
            )
        )
    if _lacks_former_maintainers_work(peer, mirror):
        warnings.append(
            N_(
                "If a former maintainer's messages or files do not arrive, a maintainer can run: "
                "{command}",
                command="lichen git republish",
            )
        )
    return [*warnings, *unmerged_warnings(peer, mirror)]


def _lacks_former_maintainers_work(peer: Peer, mirror: Mirror) -> bool:
    """Return whether something is missing that a republication can replace."""
    trust = mirror.trust
    # An earlier owner's messages cannot be republished.
    without_messages = _lacking_feeds(peer, mirror).keys() - trust.owners.keys()
    return not trust.former.keys().isdisjoint({*without_messages, *mirror.fetch.authors})


def unmerged_warnings(peer: Peer, mirror: Mirror) -> list[Phrase]:
    """Return those of ``warnings_of`` that a push can end: about conflicts and late pushes."""
    return [*_conflict_warnings(peer, mirror), *_late_push_warnings(peer, mirror)]


def is_complete(peer: Peer, mirror: Mirror) -> bool:
    """Return whether nothing is known to be missing that could move a ref."""
    fetch = mirror.fetch
    # A missing message that pushes build on matters only if it has left the repository without
    # refs, or a ref behind.
    if fetch.missing or mirror.resolved.behind or (fetch.unknown and not mirror.refs):
        return False
    if mirror.lineage[-1].lacks_list or any(_cut_off_warnings(peer, mirror)):
        return False
    # A present maintainer without messages has the length 0, and may never have written any.
    return not any(_lacking_feeds(peer, mirror).values())


def _lacking_feeds(peer: Peer, mirror: Mirror) -> dict[FeedId, int]:
    """Return the feeds of which messages that count may be missing, with their known lengths.

    A length is the last sequence that is known to matter. It is 0 for a present maintainer of whom
    nothing is stored and no push is known.
    """

    def is_lacking(feed: FeedId, last: int) -> bool:
        received = peer.log.received(feed)
        if received and is_blocked(peer, feed) and not mirror.fetch.unknown:
            return False  # the user has stopped it, and no push builds on the rest
        return feed != peer.id and received < max(last, 1)

    lengths = dict.fromkeys(mirror.trust.counted, 0)
    for history in mirror.lineage:  # a fork inherits the refs of its upstreams
        for feed, known_last in history.known_lengths.items():
            # While a ref is behind, it may need something that the republication lacks.
            is_replaced = history.is_republished(feed) and not mirror.resolved.behind
            # A former owner's lists are needed in any case.
            last = history.trust.owners.get(feed, 0) if is_replaced else known_last
            if last > lengths.get(feed, 0):
                lengths[feed] = last
    return {feed: last for feed, last in lengths.items() if is_lacking(feed, last)}


def lacks_new_key(peer: Peer, mirror: Mirror) -> bool:
    """Return whether a circle's later pushes and lists of maintainers may be unreadable here.

    A private circle changes its key when it removes somebody for good.
    """
    group = peer.groups.get(mirror.repo.group) if mirror.repo.group else None
    return group is not None and peer.groups.keys.lacks_key_of(group.id, mirror.trust.counted)


def _cut_off_warnings(peer: Peer, mirror: Mirror) -> Iterator[Phrase]:
    """Yield why the maintainers' newer pushes cannot be fetched or read here."""
    maintainers = mirror.trust.counted
    group = peer.groups.get(mirror.repo.group) if mirror.repo.group else None
    if group and (group.is_left or peer.id in group.keyless):
        yield N_("You are no longer in this repository's circle, so you may see nothing new.")
    elif lacks_new_key(peer, mirror):
        yield N_(
            "Branches may be out of date, because the circle has changed to a key that you do not "
            "have. The steward sends it to you once you are admitted."
        )
    elif forked := [feed for feed in maintainers if peer.log.is_forked(feed)]:
        yield N_(
            "Branches may be out of date, because the messages of {who} have split in two, and no "
            "newer ones are accepted. The owner should remove this maintainer from now on.",
            who=name_people(peer, *forked),
        )


def _conflict_warnings(peer: Peer, mirror: Mirror) -> Iterator[Phrase]:
    """Yield a warning for each of a few conflicts, first those that the user has lost.

    ``conflicts`` are open ones. In ``unmerged``, somebody has pushed since without merging the
    loser.
    """
    resolved = mirror.resolved
    conflicts = [*resolved.conflicts, *resolved.unmerged]
    own_first = sorted(conflicts, key=lambda conflict: conflict.other.author != peer.id)
    for conflict in own_first[:SHOWN_MAX]:
        name = conflict.chosen.name.removeprefix(HEADS)
        conflict_name = conflict.ref.removeprefix(HEADS)
        other = name_people(peer, conflict.other.author)
        if conflict in resolved.conflicts:
            yield N_(
                "{one} and {other} pushed to {name} without knowing of each other. The push of "
                "{other} is kept as {kept}. Merge it and push.",
                one=name_people(peer, conflict.chosen.author),
                other=other,
                name=name,
                kept=conflict_name,
            )
        else:
            yield N_(
                "{name} still lacks a push by {other}, which is kept as {kept}. Merge it and push, "
                "or delete it.",
                name=name,
                other=other,
                kept=conflict_name,
            )
        if conflict.other.author == peer.id and conflict.ref.startswith(HEADS):
            yield N_(
                "That push is yours. If your branch has its commits, git pull --rebase drops them. "
                "To merge it: {command}",
                command=f"git merge {conflict.other.sha}",
            )


def _late_push_warnings(peer: Peer, mirror: Mirror) -> Iterator[Phrase]:
    for ref, claim in list(mirror.resolved.late.items())[:SHOWN_MAX]:
        who = name_people(peer, claim.author)
        name = claim.name.split("/", 2)[-1]
        if claim.update in mirror.lineage[-1].silenced:
            yield N_(
                "{who} was shut out of the circle before the steward had received their push to "
                "{name}. That push does not count. It is kept here as {kept}, but others may not "
                "have it.",
                who=who,
                name=name,
                kept=ref,
            )
        else:
            yield N_(
                "{who} pushed to {name} without knowing that the team had changed. That push does "
                "not count, and is kept as {kept}.",
                who=who,
                name=name,
                kept=ref,
            )
        if peer.id == mirror.trust.owner and claim.author not in mirror.trust.counted:
            command = f"lichen git who --cancel-from {claim.update[:9]}"
            yield N_("Fetch it and push it yourself, or reject it: {command}", command=command)


def progress_of(peer: Peer, mirror: Mirror) -> Phrase:
    """Return how many packs are missing, and whose."""
    return N_many(
        "{n} of {total} packs is missing, pushed by {who}.",
        "{n} of {total} packs are missing, pushed by {who}.",
        mirror.fetch.missing,
        total=mirror.fetch.packs,
        who=name_people(peer, *mirror.fetch.authors),
    )


def _pack_warnings(peer: Peer, mirror: Mirror) -> list[Phrase]:
    """Return which packs are missing, withheld or refused, with the remedy that applies."""
    fetch = mirror.fetch
    warnings = [progress_of(peer, mirror)] if fetch.missing else []
    if fetch.is_over_quota:
        warnings += [N_("The quota for repositories is used up."), QUOTA_HINT]
    elif fetch.missing and mirror.repo.is_private and not _has_reader_connected(peer, mirror):
        warnings += [N_("Connect to a reader who has them."), PRIVATE_PACKS]
    elif fetch.missing and (neighbours := peer.neighbours()):
        who = name_people(peer, *neighbours)
        warnings.append(
            N_("Asked for them: {who}. To wait for them, run lichen git sync.", who=who)
        )
        # For a former maintainer's packs, ``warnings_of`` advises a republication instead.
        if authors := [feed for feed in fetch.authors if feed not in mirror.trust.former]:
            warnings.append(
                N_(
                    "If that does not help, connect to their author, or run this on a mirror that "
                    "you both use: {command}",
                    command=f"lichen mirror add {authors[0]}",
                )
            )
    elif fetch.missing:
        warnings.append(
            N_("Nobody is connected. Start Lichen and connect to somebody who has them.")
        )
    if fetch.withheld and not fetch.is_kept:
        warnings.append(N_("Only a part of this repository is fetched until you star or clone it."))
    warnings += [
        N_(
            "A push by {who} was refused: {reason}",
            who=name_people(peer, author),
            reason=_REASONS.get(reason, reason),
        )
        for author, reason in fetch.refused[:SHOWN_MAX]
    ]
    return warnings


def _has_reader_connected(peer: Peer, mirror: Mirror) -> bool:
    return not roles_of(peer, mirror.repo).keys().isdisjoint(peer.neighbours())


def _feed_warnings(peer: Peer, mirror: Mirror) -> list[Phrase]:
    """Return whose messages are missing, and how to get them."""
    warnings = []
    lacking = _lacking_feeds(peer, mirror)
    if blocked := [feed for feed in lacking if is_blocked(peer, feed)]:
        warnings.append(
            N_(
                "Branches may be out of date, because you block former maintainers whose messages "
                "are missing: {who}.",
                who=name_people(peer, *blocked),
            )
        )
    if wanted := [feed for feed in lacking if feed not in blocked]:
        warnings.append(
            N_(
                "Branches may be out of date, because messages of present or former maintainers "
                "are missing. To fetch them, without following anybody: {command}",
                command=fetch_command(wanted),
            )
        )
    trust = mirror.trust
    if trust.owners and trust.owner in lacking and not peer.log.received(trust.owner):
        warnings.append(
            N_(
                "{who} has handed the repository over to {id}. Ask them whether that is another "
                "person or their own new identity.",
                who=name_people(peer, next(reversed(trust.owners))),
                id=trust.owner,
            )
        )
    if mirror.lineage[-1].lacks_list:
        warnings.append(
            N_(
                "The newest list of maintainers is not here yet. "
                "Branches may change when it arrives."
            )
        )
    # If a feed is lacking, the warnings above already say what to fetch.
    if mirror.fetch.unknown and not lacking and (mirror.resolved.behind or not mirror.refs):
        warnings.append(
            N_(
                "This repository builds on the message {id}, which is not here. Ask {who} whose it "
                "is, and follow that person.",
                id=mirror.fetch.unknown[0],
                who=name_people(peer, mirror.repo.owner),
            )
        )
    return warnings
