"""The built-in methods that publish, and the calls that their refusals recommend.

A typed method that is missing here still signs nothing against a wish; see ``wishes.py``.
"""

from collections.abc import Collection

from lichen.words import N_

RAW = frozenset({"publish", "private.publish"})
"""The methods whose first argument is a content."""
TAKE_RECPS = RAW | {"git.create"}
"""The methods that encrypt for ``recps``, so an error about it recommends no other call."""
UNTYPED: dict[str, tuple[str, ...]] = {
    **dict.fromkeys(RAW, ()),
    "blobs.add": (),
    "blobs.push": (),
    "invite.accept": ("invite",),
    "invite.create": ("private",),  # in ssb-server, it allows a private address
}
"""The untyped methods that publish, each with its members that only look like wishes."""
WITH_MARKS = frozenset({"market.add", "market.step", "moderation.block", "moderation.remove"})
"""The methods that may update a public offer or end a public block beside an encrypted message."""

_BY_PREFIX = {
    "activity": "setThread",
    "articles": "publish",
    "blobs": "addFile",
    "bookmarks": "set",
    "circles": """admit change continue create handOver hide invite join leave nameDeputy pin remove
        removeForGood replace setProfile unpin unseat""",
    "gatherings": "attend cancel create edit",
    "git": "create fork handOver name pulls.merge push releases.create republish star",
    "git.issues": "comment create edit react",
    "groups": "accept acceptCircle create decline invite leave write",
    "host": "takeOver",
    "invitation": "ask open",
    "invite": "confirm friend",
    "lichen": "allowRadio claimMove drill join move publishMany pushBlob",
    "market": "accept add pay renew step withdraw",
    "market.accounts": "agree charge confirm correct dispute leave pay propose repay split",
    "market.expenses": "create dispute edit import pay remove",
    "mirror": "publish",
    "moderation": "block mute remove setList setShown setThreshold unblock unmute",
    "polls": "again answer ask change close giveUp keepAnswers outcome passDown takeOver withdraw",
    "poster": "admit ask chooseDoors decline make offerDoor revoke",
    "private": "write",
    "rooms": "leave registerAlias revokeAlias",
    "social": """answerMove block delete edit follow introduce post setName setPrivateName
        setProfile subscribe unfollow vote""",
    "tags": "set",
}
PUBLISHING = frozenset(UNTYPED) | {
    f"{prefix}.{name}" for prefix, names in _BY_PREFIX.items() for name in names.split()
}
"""The methods that publish.

They refuse an unsupported dry run before they begin, since many change something before they sign.
"""

_WRITE = "private.write {people, text}; groups.write {group, text}"
_ATTACH = "blobs.attach {path, private: true}"
PRIVATE_CALLS = {
    "publish": "publish {type, recps}",
    "lichen.publishMany": "lichen.publishMany [{type, recps}]",
    "blobs.add": _ATTACH,
    "blobs.addFile": _ATTACH,
    "blobs.attach": _ATTACH,
    "circles.create": "circles.create {name, private: true, people}",
    "gatherings.create": "gatherings.create {title, start, circle: PRIVATE_CIRCLE}",
    "git.create": "git.create {name, recps}",
    "git.fork": "git.create {name, recps}",
    "git.name": "social.setPrivateName {id, name}",
    "git.star": "bookmarks.set {id}",
    "market.accept": "market.accept {offer, public: false}",
    "market.add": "market.add {side, title, circle: PRIVATE_CIRCLE}",
    "moderation.block": "moderation.block {id, private: true}",
    "moderation.remove": "moderation.remove {id, private: true}",
    "polls.again": "polls.again {id, circle: PRIVATE_CIRCLE}",
    "polls.ask": "polls.ask {kind, title, to}; polls.ask {kind, title, group}",
    "social.block": "moderation.block {id, private: true}",
    "social.introduce": "circles.setProfile {circle, name}",
    "social.post": _WRITE + "; publish {type, text, recps}",
    "social.setName": "social.setPrivateName {id, name}",
    "social.setProfile": "social.setPrivateName {id, name}; circles.setProfile {circle, name}",
    "social.unfollow": "moderation.mute {id}",
    "social.vote": "bookmarks.set {id}",
    "tags.set": "bookmarks.set {id}",
}
PREVIEWS = {
    "circles.replace": "circles.previewReplacement {circle, old}",
    "git.pulls.merge": "git.pulls.diff {id}",
    "groups.leave": "groups.unsettled {group}",
    "host.takeOver": "host.checkTakeOver {circle}",
    "invite.accept": "invite.preview {invite}",
    "lichen.join": "invite.preview {invite}",
    "lichen.move": "lichen.previewMove",
    "moderation.remove": "moderation.previewRemoval {id}",
}


def private_call(name: str) -> str:
    """Return the hint for somebody who expected a method to encrypt."""
    if call := PRIVATE_CALLS.get(name):
        return N_("To keep it private, call: {call}", call=call)
    return N_("Its readers cannot be chosen. For a private message, call: {call}", call=_WRITE)


def dry_call(name: str, member: str, declared: Collection[str]) -> str:
    """Return the hint for somebody who expected a dry run of a method with these members."""
    if name in PREVIEWS or "dryRun" in declared:
        call = PREVIEWS.get(name, f"{name} {{dryRun: true}}")
        return N_("For a dry run, call: {call}", call=call)
    return N_("It has no dry run. To publish, call it without {member}.", member=member)
