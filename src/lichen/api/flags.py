"""The flags of commands that change what is signed, but are no members of the command's method.

``wishes.py`` refuses a call that has one as a member. The API must not import the commands, so
``tests/api/test_flags.py`` checks that this table is complete.
"""

_ATTACH = "blobs.attach {path, description}"
_FILES = {"attach": _ATTACH, "describe": _ATTACH}
_POST = {"message": "text", "warning": "contentWarning", **_FILES}
_ISSUE = {"message": "text", "body": "text"}
_GATHERING = {"place": "location", "picture": "image", "describe": "imageName"}
_BILL = {"paid-by": "payer", "share": "weights"}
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
    "market.expenses.create": _BILL,
    "market.expenses.dispute": {"for": "leaver"},
    "market.expenses.edit": {"total": "amount", "person": "people", **_BILL},
    "market.expenses.import": {"person": "people"},
    "market.expenses.pay": {"received": "market.expenses.pay {circle, payer}"},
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
