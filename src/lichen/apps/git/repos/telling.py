"""What a person should know of the state of a repository, as phrases."""

from lichen.apps.git.content import HEADS
from lichen.apps.git.repos import checking
from lichen.apps.git.repos.finding import SHOWN_MAX, called
from lichen.apps.git.repos.mirror import Mirror
from lichen.node.peer import Peer
from lichen.words import N_, N_many, Phrase

MORE_ROOM = N_("Raise the quota with lichen git quota, or make room with lichen git forget.")
_REASONS = {str(each): each for each in (checking.TOO_LARGE, checking.NO_PACK, checking.NO_MODULES)}


def warnings_of(peer: Peer, mirror: Mirror) -> list[Phrase]:
    """Return what is missing, refused or in conflict, and what to do; nothing if all is well."""
    said = [*_of_packs(peer, mirror), *_of_feeds(peer, mirror)]
    if behind := mirror.decided.behind:
        names = ", ".join(sorted({each.name.removeprefix(HEADS) for each in behind})[:SHOWN_MAX])
        said.append(
            N_("Not up to date, because objects are missing or were refused: {names}.", names=names)
        )
    if mirror.trust.threshold > 1 and mirror.decided.proposals and not mirror.refs:
        said.append(
            N_(
                "No branch has been pushed by {count} maintainers yet; see lichen git who.",
                count=mirror.trust.threshold,
            )
        )
    said += [
        N_(
            "{one} and {other} pushed to {name} without knowing of each other. The push of {other} "
            "is kept as {kept}. Merge it and push.",
            one=called(peer, each.chosen.author),
            other=called(peer, each.other.author),
            name=each.chosen.name.removeprefix(HEADS),
            kept=each.ref.removeprefix(HEADS),
        )
        for each in mirror.decided.conflicts[:SHOWN_MAX]
    ]
    return said


def progress_of(peer: Peer, mirror: Mirror) -> Phrase:
    """Return how many packs are missing, and whose."""
    return N_many(
        "{n} of {total} packs is missing, pushed by {who}.",
        "{n} of {total} packs are missing, pushed by {who}.",
        mirror.arrival.missing,
        total=mirror.arrival.packs,
        who=called(peer, *mirror.arrival.authors),
    )


def _of_packs(peer: Peer, mirror: Mirror) -> list[Phrase]:
    arrival = mirror.arrival
    said = [progress_of(peer, mirror)] if arrival.missing else []
    if arrival.is_over_quota:
        said += [N_("The quota for repositories is used up."), MORE_ROOM]
    elif arrival.missing and (asked := peer.neighbours()):
        said.append(
            N_(
                "Asked for them: {who}. To wait for them, run lichen git sync.",
                who=called(peer, *asked),
            )
        )
    elif arrival.missing:
        said.append(N_("No peer is connected. Start Lichen and connect to a peer that has them."))
    if arrival.withheld and not arrival.is_kept:
        said.append(N_("Only a part of this repository is fetched until you star or clone it."))
    said += [
        N_(
            "A push by {who} was refused: {reason}",
            who=called(peer, author),
            reason=_REASONS.get(words, words),
        )
        for author, words in arrival.refused[:SHOWN_MAX]
    ]
    return said


def _of_feeds(peer: Peer, mirror: Mirror) -> list[Phrase]:
    absent = [
        feed for feed in mirror.trust.counted if feed != peer.id and not peer.log.received(feed)
    ]
    said = [
        N_("The feed of a maintainer is missing. To get it: lichen follow {id}", id=feed)
        for feed in absent[:SHOWN_MAX]
    ]
    if mirror.arrival.unknown and (mirror.decided.behind or not mirror.refs):
        said.append(
            N_(
                "This repository builds on the message {id}, which is not here. Ask {who} whose it "
                "is, and follow that person.",
                id=mirror.arrival.unknown[0],
                who=called(peer, mirror.repo.owner),
            )
        )
    return said
