"""Applies a pub's own feed to its database.

A pub's members and bans are in two places: its database, which commands and pages change, and its
feed, as public follows and blocks. The pub publishes whatever the database has and the feed lacks.
But the feed can be the newer one: ssb-server wrote it, the database came from a backup, or the
operator has joined another pub. Publishing the difference would then undo follows and bans.

So the database records the sequence up to which it has *applied* the feed. Later messages overrule
the database, except for the changes that it has yet to publish. A new database applies the whole
feed, which is called its *adoption*.
"""

from contextlib import nullcontext
from pathlib import Path

import msgspec

from lichen.feed.content import Contact, contact_of
from lichen.feed.message import FeedId
from lichen.gossip.exchange.replication import BLOCK, FOLLOW, UNFOLLOW
from lichen.node.private.contacts import RUN_BYTES, secret_contacts
from lichen.node.runtime.keyring import Keyring
from lichen.node.signing.status import after_waiting, confirming_command
from lichen.rooms import limits
from lichen.rooms.database import ServerDatabase
from lichen.store.log import Log
from lichen.store.maintenance.files import RESTORED_FILE
from lichen.store.maintenance.servers import RESTORED
from lichen.store.views.rows import decode_row
from lichen.text.lines import clean_line
from lichen.words import N_, Phrase

APPLIED = "applied"
"""The sequence of the last applied message. Lichen 0.5.0 and earlier did not record it."""
ABOUT = "about"
"""The key of the setting with the name and description that the feed has.

Every release sets it with the adoption.
"""
FULL_DESCRIPTION = "full-description"
"""The adopted description as it was published. The policy holds only one short line of it."""
WAITS = "waits"
"""Set from a start at which the pub may not publish, until it may and has adopted its feed."""


class Relation(msgspec.Struct, frozen=True):
    """The pub's newest public follow, block or unfollow of one feed."""

    value: int
    sequence: int
    signed_s: float


class FeedSummary(msgspec.Struct):
    """What a part of the pub's feed says in public. That part ends with message ``sequence``."""

    sequence: int
    relations: dict[FeedId, Relation] = {}
    profile: dict[str, str] = {}
    """The newest ``name`` and ``description``, as far as this part has them."""
    last_signed_ms: dict[tuple[FeedId, int], float] = {}
    """When each feed was last followed, last blocked and last unfollowed."""


def summarize_feed(keyring: Keyring, log: Log, after: int) -> FeedSummary:
    """Read the own messages after a sequence. Blocks.

    A relation that was last changed in private is left out, since a public answer would reveal it.
    """
    own = keyring.id
    summary = FeedSummary(log.received(own))
    first = after + 1
    while run := log.run(own, first, summary.sequence, RUN_BYTES):
        for row in map(decode_row, run):
            content = row.content if isinstance(row.content, dict) else {}
            contact = contact_of(own, row.sequence, content)
            if contact is not None and contact.target != own:
                relation = Relation(contact.value, row.sequence, row.timestamp / 1000)
                summary.relations[contact.target] = relation
                summary.last_signed_ms[contact.target, contact.value] = row.timestamp
            elif row.type == "about" and content.get("about") == own:
                for field in ("name", "description"):
                    if isinstance(value := content.get(field), str):
                        summary.profile[field] = value.encode("utf-8", "replace").decode()
        first = run[-1].sequence + 1
    for contact in secret_contacts(keyring, log, after + 1, summary.sequence):
        _drop_if_older(summary.relations, contact)
    return summary


def _drop_if_older(relations: dict[FeedId, Relation], private: Contact) -> None:
    public = relations.get(private.target)
    if public is not None and public.sequence < private.sequence:
        del relations[private.target]


def applied_sequence(db: ServerDatabase) -> int | None:
    """Return the sequence up to which the database has applied the feed, or None if unknown."""
    text = db.settings.get(APPLIED)
    return int(text) if text else None


def has_adopted(db: ServerDatabase) -> bool:
    """Return whether the database has ever applied the feed."""
    return bool(db.settings.get(ABOUT))


def wait_notice(db: ServerDatabase, directory: Path) -> str:
    """Return what a pub that may not publish waits for, with the command that ends the wait."""
    command = confirming_command(directory)
    if has_adopted(db):
        notice = N_(
            "The pub publishes changes and accepts invites once you have confirmed: {command}",
            command=command,
        )
    else:
        notice = N_(
            "The pub keeps the follows, blocks and name in its feed. It lists its members and "
            "bans, and accepts invites, once it runs and you have confirmed: {command}",
            command=command,
        )
    advice = after_waiting(directory, notice)
    # A restore marks the database that it brings. Any other is new, or a copy of unknown age.
    if (directory / RESTORED_FILE).exists() and not db.settings.get(RESTORED):
        warning = N_("The backup had no privacy mode, roles or quotas. Check these settings.")
        return Phrase("{first} {second}", {"first": warning, "second": advice})
    return advice


def apply_feed(db: ServerDatabase, summary: FeedSummary) -> None:
    """Apply the messages after the applied sequence, in one transaction."""
    # The follows and blocks of an adopted feed can be years old: nobody is joining now.
    log_filter = nullcontext() if has_adopted(db) else db.unlogged.leaving_out()
    with db.transaction(), log_filter:
        _forget_published_changes(db, summary)
        kept_ids = _ids_with_newer_change(db, summary)
        for feed, relation in summary.relations.items():
            if feed not in kept_ids:
                db.members.adopt(
                    feed, is_member=relation.value == FOLLOW, is_banned=relation.value == BLOCK
                )
        _apply_profile(db, summary.profile)
        db.settings.put(APPLIED, str(summary.sequence))


def _forget_published_changes(db: ServerDatabase, summary: FeedSummary) -> None:
    """Forget each change that a message signed after it has published.

    A copy of the database can be from between a change and its message. The change must not
    overrule what the pub signed after that message.
    """
    for feed, changed_ms in db.unpublished.times_ms().items():
        signed_ms = summary.last_signed_ms.get((feed, _relation_in_database(db, feed)))
        if signed_ms is not None and signed_ms >= changed_ms:
            db.unpublished.forget_id(feed)


def _relation_in_database(db: ServerDatabase, feed: FeedId) -> int:
    if db.members.is_banned(feed):
        return BLOCK
    return UNFOLLOW if db.members.role(feed) is None else FOLLOW


def _ids_with_newer_change(db: ServerDatabase, summary: FeedSummary) -> set[FeedId]:
    """Return the ids for which the database is newer than the messages of the summary."""
    restored = db.settings.restore_point
    kept_ids = set()
    for feed, number in db.unpublished.numbers().items():
        relation = summary.relations.get(feed)
        # The pub that was backed up had this change too, and so signed its later messages after it.
        is_superseded = (
            number <= restored.last_unpublished
            and relation is not None
            and relation.sequence > restored.own_sequence
        )
        if not is_superseded:
            kept_ids.add(feed)
    if applied_sequence(db) is None:
        # A release up to 0.5.0 may have made changes, of which only the time was recorded.
        changed_s = {member.id: member.since for member in db.members.all()}
        changed_s |= {ban.id: ban.since for ban in db.members.bans()}
        for feed in changed_s.keys() & summary.relations.keys():
            if not has_adopted(db) or changed_s[feed] > summary.relations[feed].signed_s:
                kept_ids.add(feed)
    return kept_ids


def _apply_profile(db: ServerDatabase, profile: dict[str, str]) -> None:
    """Take over a new name or description, unless the operator has set one that is unpublished."""
    name, _, description = db.settings.get(ABOUT).partition("\n")
    published = {"name": name, "description": description}
    policy = db.settings.policy
    for field, text in profile.items():
        line = as_line(text)
        if line != published[field] and getattr(policy, field) in ("", published[field]):
            policy = policy.changed({field: line})
        published[field] = line
    db.settings.put("policy", policy)
    db.settings.put(ABOUT, "{name}\n{description}".format_map(published))
    if "description" in profile:
        db.settings.put(FULL_DESCRIPTION, profile["description"])


def as_line(text: str) -> str:
    """Return a name or description as the policy can hold it."""
    return clean_line(text, limits.LINE_CHARACTERS_MAX)
