"""Votes: likes and other reactions to a message, public or private. Parsing is tolerant."""

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_link

VOTE = "vote"


class Vote(msgspec.Struct, frozen=True):
    """A vote on a message: a value above 0 is a like, and any other withdraws it."""

    link: str
    value: int
    expression: str = ""


def parse_vote(content: JsonValue) -> Vote | None:
    """Parse a vote; None for any other content, or if its link is invalid."""
    if not isinstance(content, dict) or content.get("type") != VOTE:
        return None
    vote = content.get("vote")
    if not isinstance(vote, dict):
        return None
    link = vote.get("link")
    link = link.get("link") if isinstance(link, dict) else link
    if not isinstance(link, str) or not is_link(link):
        return None
    value = vote.get("value")
    number = value if isinstance(value, int | float) else 0
    expression = vote.get("expression")
    return Vote(
        link=link,
        value=1 if number > 0 else -1 if number < 0 else 0,
        expression=expression if isinstance(expression, str) else "",
    )


def encode_vote(vote: Vote) -> dict[str, JsonValue]:
    """Return the content of a vote."""
    body: dict[str, JsonValue] = {"link": vote.link, "value": vote.value}
    if vote.expression:
        body["expression"] = vote.expression
    return {"type": VOTE, "vote": body}
