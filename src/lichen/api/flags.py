"""The unknown members that a released method must not ignore, since its result would be wrong.

They are flags of its command, the command's words for arguments, fields of what it signs, and the
words that sibling methods have for the same things. ``wishes.py`` refuses a call with one, unless
the call does what it asks for anyway. The API must not import the commands, so
``tests/api/test_flags.py`` checks that ``FLAGS`` is complete.
"""

from typing import NamedTuple

_ATTACH = "blobs.attach {path, description}"
_FILES = {"attach": _ATTACH, "describe": _ATTACH}
_POST = {"message": "text", "warning": "contentWarning", **_FILES}
_ISSUE = {"message": "text", "body": "text"}
_GATHERING = {"place": "location", "picture": "image", "describe": "imageName"}
_REPLACE = "circles.replace {circle, person, old, forGood}"
_ADMIT = {"new": "asNew", "in-place-of": _REPLACE, "for-good": _REPLACE}
_REMOVE_FOR_GOOD = "circles.removeForGood {circle, people}"
_INVITE = "invite.friend {circle, shareHistory, room, local, address, inPlaceOf}"
_ASK = "poster.ask {link, name, note, place, wasHere}"
_REMOVE = "moderation.remove {id}"

FLAGS: dict[str, dict[str, str]] = {
    "activity.setThread": dict.fromkeys(
        ("follow-thread", "mute-thread", "reset-thread"), "activity.setThread {id, state}"
    ),
    "articles.publish": {"mention": "people", **_FILES},
    "circles.admit": {"all": "everybody", **_ADMIT},
    "circles.change": {"pass": "rule"},
    "circles.create": {"invite": "people", "pass": "rule"},
    "circles.hide": {"undo": "hidden: false"},
    "circles.invite": {
        **dict.fromkeys(("share-history", "room", "local", "address", "in-place-of"), _INVITE),
        "for-good": _REMOVE_FOR_GOOD,
    },
    "circles.nameDeputy": {"none": "deputy: null"},
    "circles.remove": {"for-good": _REMOVE_FOR_GOOD},
    "circles.replace": {"in-place-of": "old"},
    "circles.setProfile": {"photo": "image", "no-photo": 'image: ""'},
    "gatherings.cancel": {"undo": "cancelled: false"},
    "gatherings.create": _GATHERING,
    "gatherings.edit": _GATHERING,
    "git.create": {"to": "recps"},
    "git.issues.comment": _ISSUE,
    "git.issues.create": {"from": "headRepo", **_ISSUE},
    "git.issues.edit": {
        "remove": "git.issues.edit {id, labels: {LABEL: false}, assignees: {ID: false}}",
        "undo": "draft: true",
        **_ISSUE,
    },
    "git.issues.react": {"remove": 'emoji: ""'},
    "git.releases.create": {"message": "text", "attach": "files"},
    "git.star": {"undo": "starred: false"},
    "git.who": {"add-checker": "addCheckers", "remove-checker": "removeCheckers"},
    "groups.create": {"invite": "people"},
    "groups.write": {"mention": "mentions", **_POST},
    "invite.friend": {"for-good": _REMOVE_FOR_GOOD},
    "lichen.join": dict.fromkeys(("name", "note", "place", "was-here"), _ASK),
    "lichen.move": {
        "from": "lost",
        "as-of": "asOfMs",
        "hand-over": "heirs",
        "hand-over-repos": "repositories",
        "no-claim": "claim: false",
    },
    "lichen.allowRadio": {"withdraw": "isAllowed: false"},
    "market.accept": {"witness": "witnesses", "note": "text"},
    "market.accounts.charge": {"with": "person"},
    "market.accounts.confirm": {"credit-limit": "limit"},
    "market.accounts.pay": {"with": "person"},
    "market.accounts.repay": {"with": "person"},
    "market.accounts.split": {"without-me": "withoutOwner", "credit-limit": "limit"},
    "market.add": {"description": "text", "picture": "image"},
    "market.step": {"note": "text"},
    "mirror.publish": {"no-daily": "daily: false"},
    "moderation.block": {"remove": _REMOVE},
    "moderation.setList": {"subscribe": "on", "unsubscribe": "on: false"},
    "moderation.setShown": {"always-show": "on", "no-always-show": "on: false"},
    "moderation.setThreshold": {"threshold": "on", "no-threshold": "on: false"},
    "polls.answer": {"with": "companions", "none": "choices: []"},
    "polls.ask": {**dict.fromkeys(("option", "date", "slot", "steps"), "options"), "pass": "rule"},
    "polls.change": {
        "add-date": "addDates",
        "add-slot": "addDates",
        "drop-date": "dropDates",
        "drop-slot": "dropDates",
        "rename-slot": "renameSlots",
    },
    "polls.outcome": {"option": "choices"},
    "poster.admit": _ADMIT,
    "poster.chooseDoors": {"first": "people: null", "none": "people: []"},
    "poster.offerDoor": {"stop": "agrees: false"},
    "private.write": {"to": "people", "mention": "mentions", **_POST},
    "rooms.registerAlias": {"revoke": "rooms.revokeAlias {room, alias}"},
    "social.block": {"reason": "moderation.block {id, reason}", "remove": _REMOVE},
    "social.edit": {"message": "text", "mention": "people"},
    "social.post": {"mention": "people", **_POST},
    "social.setName": {"remove": "social.setProfile {id, name: null}"},
    "social.setPrivateName": {"remove": "name: null"},
    "social.setProfile": {"remove": "name: null"},
    "social.subscribe": {"subscribe": "subscribed", "unsubscribe": "subscribed: false"},
    "social.vote": {"undo": "value: 0"},
}
"""By method and flag, what a caller must send to get the effect of the flag.

That is a member (``text``), a member with its JSON value (``hidden: false``), or a whole call
(``moderation.remove {id}``).
"""

ARGUMENTS: dict[str, tuple[tuple[str, ...], tuple[str, ...]]] = {
    "market.accounts.split": (("person",), ("people", "account")),
    "polls.answer": (
        ("option", "options", "choice"),
        ("choices", "withdraw", "done", "contest"),
    ),
    "polls.outcome": (("options", "choice"), ("choices",)),
    "poster.chooseDoors": (("person",), ("people",)),
    "social.vote": (("emoji",), ("expression",)),
}
"""By method, the words for an argument that has a default, and the members that settle it.

The first member is the argument itself. The words are refused only while none of them is filled.
"""

_NO_FOLLOW = {"following: true": "social.follow {id}"}
_NO_BLOCK = {"blocking: true": "social.block {id}"}
_BLOCK = {"blocking: false": "moderation.unblock {id}", **_NO_FOLLOW}
_SWITCH = {"value: false": "on: false", "value: true": "on: true"}

OPPOSITES: dict[str, dict[str, str]] = {
    "bookmarks.set": {"value: false": "remove: true"},
    "circles.hide": {"hide: false": "hidden: false", "hide: true": "hidden: true"},
    "gatherings.attend": dict.fromkeys(
        ("remove: true", "attendee.remove: true"), "attending: false"
    ),
    "git.issues.react": dict.fromkeys(("value: 0", "vote.value: 0"), 'emoji: ""'),
    "git.star": dict.fromkeys(("value: 0", "vote.value: 0"), "starred: false"),
    "moderation.block": _BLOCK,
    "moderation.remove": _BLOCK,
    "moderation.setList": _SWITCH,
    "moderation.setShown": _SWITCH,
    "moderation.setThreshold": _SWITCH,
    "moderation.unblock": _NO_FOLLOW | _NO_BLOCK,
    "poster.offerDoor": {"door: false": "agrees: false", "door: true": "agrees: true"},
    "rooms.registerAlias": {'action: "revoked"': "rooms.revokeAlias {room, alias}"},
    "rooms.revokeAlias": {'action: "registered"': "rooms.registerAlias {room, alias}"},
    "social.block": _BLOCK,
    "social.follow": {"following: false": "social.unfollow {id}", **_NO_BLOCK},
    "social.unfollow": _NO_FOLLOW | _NO_BLOCK,
    "social.vote": {"vote.value: 0": "value: 0", "vote.value: -1": "value: -1"},
    "tags.set": {"tagged: false": "remove: true", "tagged: true": "remove: false"},
}
"""By method, and by a field of its content with a JSON value: what a caller must send to sign that.

A dot leads into an object. What to send is written as in ``FLAGS``.
"""

ELSEWHERE: dict[str, dict[str, str]] = {
    "circles.join": {"undo": "circles.leave {circle}"},
    "circles.pin": {"undo": "circles.unpin {circle}"},
    "market.accounts.split": dict.fromkeys(
        ("payer", "paid-by", "weights", "amounts"),
        "market.expenses.create {circle, amount, note, payer, weights, amounts}",
    ),
    "moderation.mute": {"undo": "moderation.unmute {id, word}"},
}
"""By method and word, the call for what neither the method nor its command can sign."""


class Meaning(NamedTuple):
    """One thing for which methods have different words.

    A method that can express the thing refuses the other methods' words for it, and recommends its
    own. Any other method ignores them.
    """

    words: tuple[str, ...]
    kind: type
    """The type of a value with this meaning; ``mentions`` as a list only repeats a text's links."""
    known_as: tuple[str, ...]
    """Members, or keys of the tables above, by which a method expresses it; the first one wins."""


MEANINGS = (
    Meaning(
        ("undo", "remove"),
        bool,
        (
            "undo",
            "blocking: false",
            "following: false",
            "value: false",
            "remove: true",
            "remove",
            "unsubscribe",
            "withdraw",
            "revoke",
            "stop",
        ),
    ),
    Meaning(("mentions", "people"), dict, ("mention", "people")),
    Meaning(("members",), list, ("to", "invite")),
)
REMOVING = frozenset({"circles.hide", "gatherings.cancel", "moderation.remove"})
"""The methods for which ``remove`` describes the call itself, and not its undoing."""
