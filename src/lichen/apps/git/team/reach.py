"""Whether the maintainers will get what somebody else contributes."""

from lichen.apps.git.content import Repo
from lichen.apps.git.repos.queries import name_people, trust_of
from lichen.feed.message import MsgId
from lichen.sdk import Peer
from lichen.words import N_, Phrase


def unheard(peer: Peer, repo: Repo, key: MsgId) -> list[Phrase]:
    """Return a warning and a text to send, unless a maintainer is known to fetch the own feed.

    Nobody fetches a stranger's feed unasked, so the request has to go another way. Thread-safe.
    """
    trust = trust_of(peer, repo)
    maintainers = (trust.owner, *trust.named)
    if peer.id in maintainers or len(peer.unreachable(maintainers)) < len(maintainers):
        return []
    return [
        N_(
            "No maintainer is known to fetch your messages, so they may never see this. Send the "
            "following text to {who} in another way. One of you must then connect to the other, or "
            "both to a mirror that keeps your messages.",
            who=name_people(peer, *maintainers),
        ),
        N_(
            "I have contributed {id} to {url}. To get it, run: {command}",
            id=key,
            url=repo.url,
            command=f"lichen mirror add {peer.id}",
        ),
    ]
