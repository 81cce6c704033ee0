"""Publishing to a repository, either publicly or encrypted for its readers.

It creates, forks, names and stars repositories for the API and the pages. ``peer.publish`` encrypts
a content that has ``recps``: the ids of its readers, or of a private circle's group. After
publishing, ``folded`` waits for the views, so that the caller's next query sees the message.
"""

import asyncio
from collections.abc import Sequence

from lichen.apps.git.content import Content, Repo
from lichen.apps.git.repos.queries import folded, get_message, get_repo, stars_of
from lichen.people.abouts import encode_name
from lichen.people.rules import NAME_CHARACTERS_MAX
from lichen.sdk import ApiError, Peer, Stored
from lichen.text.lines import clean_line
from lichen.words import N_


def addressed(recps: Sequence[str], content: Content) -> Content:
    """Return a content addressed to these readers; unchanged if there are none."""
    return {**content, "recps": [*recps]} if recps else content


async def publish_to(peer: Peer, repo: Repo, content: Content) -> Stored:
    """Publish a content for all who can read a repository. Raises ApiError."""
    (stored,) = await peer.publish([addressed(repo.recps, content)])
    return stored


async def create_repo(
    peer: Peer,
    name: str,
    *,
    description: str = "",
    recps: Sequence[str] | None = None,
    circle: str = "",
) -> Repo:
    """Publish a new repository. Raises ApiError.

    It is private for the members of ``circle``, or for ``recps`` and the user. An empty ``recps``
    makes it private for the user alone; only None and no circle make it public.
    """
    content: Content = {"type": "git-repo", "name": _checked_name(name)}
    if description:
        content["description"] = description
    readers = () if recps is None else [*dict.fromkeys([*recps, peer.id])]
    if circle and recps:
        raise ApiError("usage", N_("Name either a circle or readers, not both."))
    return await _create(peer, content, [await _group_of(peer, circle)] if circle else readers)


async def _group_of(peer: Peer, name: str) -> str:
    """Return the group id of the private circle with this name. Raises ApiError."""
    circle = await peer.circles.find(name)
    if circle.group is None:
        message = N_("This circle is public, so it has no key for a private repository.")
        raise ApiError("usage", message, N_("Choose a private circle, or leave it out."))
    return circle.group


async def fork_repo(peer: Peer, upstream: Repo, name: str = "") -> Repo:
    """Publish a fork for the same readers, by default with the original name. Raises ApiError."""
    content: Content = {"type": "git-repo", "upstream": upstream.id}
    message = get_message(peer, upstream.id)
    if name:
        content["name"] = _checked_name(name)
    elif message and isinstance(original_name := message.content.get("name"), str):
        content["name"] = clean_line(original_name, NAME_CHARACTERS_MAX)
    # ``repoOwner`` tells a reader who lacks the upstream in whose feed it is.
    return await _create(peer, {**content, "repoOwner": upstream.author}, upstream.recps)


async def _create(peer: Peer, content: Content, recps: Sequence[str]) -> Repo:
    (stored,) = await peer.publish([addressed(recps, content)])
    await folded(peer)
    repo = get_repo(peer, stored.key)
    assert repo is not None, "an own message can be read"
    return repo


async def name_repo(peer: Peer, repo: Repo, name: str) -> None:
    """Publish a name for a repository, unless it has that name already. Raises ApiError."""
    if _checked_name(name) != repo.name:
        await publish_to(peer, repo, encode_name(repo.id, _checked_name(name)))
        await folded(peer)


def _checked_name(name: str) -> str:
    """Return a name as one printable line. Raises ApiError if it is empty or too long."""
    line = clean_line(name, NAME_CHARACTERS_MAX)
    if not line or len(name) > NAME_CHARACTERS_MAX:
        message = N_(
            "A repository needs a name of at most {most} characters.", most=NAME_CHARACTERS_MAX
        )
        raise ApiError("usage", message)
    return line


async def star_repo(peer: Peer, repo: Repo, is_starred: bool = True) -> None:
    """Star or unstar a repository, unless that changes nothing.

    The peer keeps a starred repository: it fetches the packs that a clone needs, and stores them
    for others.
    """
    # Without the lock, two calls at once would both find that a vote is needed.
    async with peer.lock("git.writing"):
        await folded(peer)
        if (peer.id in await asyncio.to_thread(stars_of, peer, repo)) != is_starred:
            expression = "Dig" if is_starred else "Undig"
            vote: Content = {"link": repo.id, "value": int(is_starred), "expression": expression}
            await publish_to(peer, repo, {"type": "vote", "vote": vote})
            await folded(peer)
