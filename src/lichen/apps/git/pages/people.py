"""The people of a repository: maintainers, holders of copies, and those who starred it."""

import asyncio

from lichen.apps.git.pages.frame import number_in, repo_path, show_in_repo
from lichen.apps.git.repos.actions import change_trust
from lichen.apps.git.repos.mirror import Mirror
from lichen.apps.git.repos.queries import stars_of
from lichen.apps.git.repos.replication import ask_holders, holders_of, keep
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted, feed_in
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Visit
from lichen.node.peer import Peer
from lichen.people.names import feeds_named
from lichen.text.lines import clean_line, split_commas
from lichen.words import N_

PEOPLE_MAX = 100
"""The number of people in one list."""


async def people_in(visit: Visit, field: str) -> list[FeedId]:
    """Resolve the names or ids in a form field. Raises ApiError."""
    texts = filter(None, map(clean_pasted, split_commas(visit.form.get(field, ""))))
    return [await asyncio.to_thread(_person, visit.peer, text) for text in texts]


def _person(peer: Peer, text: str) -> FeedId:
    """Resolve a name or id. Only followed people match by name, since anybody can take a name."""
    if feed := text if is_feed_id(text) else feed_in(text):
        return FeedId(feed)
    named = feeds_named(peer, peer.id, text.removeprefix("@"))
    found = [each for each in named if each == peer.id or peer.relation(each) == 1]
    if len(found) != 1:
        words = N_(
            "You follow nobody called {name}, or several people. Enter the person's id.",
            name=clean_line(text, 60),
        )
        raise ApiError("usage", words)
    return found[0]


async def show_people(visit: Visit, mirror: Mirror, error: ApiError | None = None) -> Answer:
    """Show the people of a repository."""
    peer, repo, trust = visit.peer, mirror.repo, mirror.trust
    pushers = {claim.author for claim in mirror.lineage[-1].claims} - {*trust.counted}
    lists = {
        "maintainers": list(dict.fromkeys((trust.owner, *trust.named, *trust.added))),
        "pushers": sorted(pushers)[:PEOPLE_MAX],
        "stars": (await asyncio.to_thread(stars_of, peer, repo))[:PEOPLE_MAX],
        "readers": [each for each in repo.recps if is_feed_id(each)],
    }
    holders = await asyncio.to_thread(holders_of, peer, repo)
    data = {
        **lists,
        "trust": trust,
        "holders": holders,
        "withheld": mirror.fetch.withheld,
        "is_kept": mirror.fetch.is_kept,
        "was_asked": "asked" in visit.query,
        "typed": visit.form,
        "fault": error,
    }
    people = [*holders, *(feed for found in lists.values() for feed in found)]
    return await show_in_repo(visit, mirror, "git/people.html", data, people, 400 if error else 200)


async def change(visit: Visit, mirror: Mirror) -> Answer:
    """Add or remove maintainers, or set the threshold."""
    threshold = number_in(visit.form, "threshold") if "threshold" in visit.form else None
    try:
        add, remove = await people_in(visit, "add"), await people_in(visit, "remove")
        await change_trust(visit.peer, mirror.repo, add, remove, threshold)
    except ApiError as error:
        return await show_people(visit, mirror, error)
    return Moved(f"{repo_path(mirror.repo)}/people")


async def ask_for_copies(visit: Visit, mirror: Mirror) -> Answer:
    """Ask the connected peers whether they have a copy."""
    await ask_holders(visit.peer, mirror)
    return Moved(f"{repo_path(mirror.repo)}/people?asked#copies")


async def keep_repo(visit: Visit, mirror: Mirror) -> Answer:
    """Keep the repository, including all packs of the people in ``from``."""
    await keep(visit.peer, mirror.repo, await people_in(visit, "from"))
    return Moved(f"{repo_path(mirror.repo)}/people")
