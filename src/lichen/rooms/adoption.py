"""Fills a pub's new database from its feed, which another program may have written.

A pub makes its feed match its database, so an empty database would unfollow every member. The
setting ``about``, the profile that the feed has, marks a database as authoritative. Every release
writes it when it first applies its database.
"""

from pathlib import Path

import msgspec

from lichen.feed.content import contact_of
from lichen.feed.message import FeedId
from lichen.gossip.exchange.replication import BLOCK, FOLLOW
from lichen.node.private.contacts import RUN_BYTES, secret_contacts
from lichen.node.runtime.keyring import Keyring
from lichen.rooms import limits
from lichen.rooms.database import ServerDatabase
from lichen.store.log import Log
from lichen.store.views.rows import decode_row
from lichen.system import shell
from lichen.text.lines import clean_line
from lichen.words import N_

ABOUT = "about"
FULL_DESCRIPTION = "full-description"
"""The adopted description as it was published. The policy holds only one short line of it."""
WAITS = "waits"
"""Set from a start at which the pub may not publish, until it may and has adopted its feed."""


class FeedSummary(msgspec.Struct):
    """What a feed says in public, up to the message ``sequence``."""

    sequence: int
    relations: dict[FeedId, int] = {}
    name: str = ""
    description: str = ""


def summarize_feed(keyring: Keyring, log: Log) -> FeedSummary:
    """Read the own feed, without the relations that were last changed in private. Blocks."""
    own = keyring.id
    summary = FeedSummary(log.received(own))
    contacts = list(secret_contacts(keyring, log, 1, summary.sequence))
    first = 1
    while run := log.run(own, first, summary.sequence, RUN_BYTES):
        for row in map(decode_row, run):
            content = row.content if isinstance(row.content, dict) else {}
            if contact := contact_of(own, row.sequence, content):
                contacts.append(contact)
            elif row.type == "about" and content.get("about") == own:
                for field in ("name", "description"):
                    if isinstance(value := content.get(field), str):
                        setattr(summary, field, value.encode("utf-8", "replace").decode())
        first = run[-1].sequence + 1
    newest = {each.target: each for each in sorted(contacts, key=lambda each: each.sequence)}
    summary.relations = {
        feed: each.value for feed, each in newest.items() if feed != own and not each.is_private
    }
    return summary


def has_adopted(db: ServerDatabase) -> bool:
    """Return whether the database is authoritative."""
    return bool(db.settings.get(ABOUT))


def wait_notice(db: ServerDatabase, directory: Path) -> str:
    """Return what a pub that may not publish waits for, with the command that ends the wait."""
    command = shell.join(["lichen", "allow-publishing", "--home", str(directory)])
    if has_adopted(db):
        return N_(
            "The pub accepts invites once it runs and you have confirmed: {command}",
            command=command,
        )
    return N_(
        "The pub keeps the follows, blocks and name in its feed. It lists its members and bans, "
        "and accepts invites, once it runs and you have confirmed: {command}",
        command=command,
    )


def adopt(db: ServerDatabase, summary: FeedSummary) -> None:
    """Store a summary in one transaction. What the operator has set already wins."""
    name = as_line(summary.name)
    description = as_line(summary.description)
    with db.transaction():
        db.members.adopt(
            [feed for feed, value in summary.relations.items() if value == FOLLOW],
            [feed for feed, value in summary.relations.items() if value == BLOCK],
        )
        policy = db.settings.policy
        adopted = {"name": policy.name or name, "description": policy.description or description}
        db.settings.put("policy", policy.changed(adopted))
        db.settings.put(FULL_DESCRIPTION, summary.description)
        db.settings.put(ABOUT, f"{name}\n{description}")


def as_line(text: str) -> str:
    """Return a name or description as the policy can hold it."""
    return clean_line(text, limits.LINE_CHARACTERS_MAX)
