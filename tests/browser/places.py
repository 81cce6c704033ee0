"""Every page of the web app by name, for both screenshots and tests."""

from village import Village

from lichen.node.interface.paths import segment_of

MISSING = "%" + "M" * 42 + "A=.sha256"
"""A message that nobody has."""
PLACES = {
    "home": "/",
    "home-end": "/?before=1",
    "thread": "/thread/{oven}",
    "thread-hidden": "/thread/{oven}?hidden",
    "thread-care": "/thread/{care}",
    "thread-side": "/thread/{side}",
    "thread-missing": "/thread/{missing}",
    "channel": "/channel/bread",
    "channel-empty": "/channel/nobody-ever",
    "message": "/message/{oven}",
    "message-menu": "/message/{oven}/menu",
    "reactions": "/message/{oven}?reactions",
    "write": "/write",
    "activity-requests": "/requests",
    "activity-requests-dismissed": "/requests?dismissed",
    "private": "/private",
    "private-choice": "/private/new",
    "private-nobody-chosen": "/private/new?act=write",
    "private-too-many": "/private/new?act=write"
    + "".join(
        f"&to-{{{name}}}=yes"
        for name in ("joaquin", "wanjiru", "aoi", "lidia", "ruth", "salma", "petter")
    ),
    "private-with-one": "/private/{joaquin}",
    "private-with-two": "/private/{joaquin}.{aoi}",
    "private-notes": "/private/{own}",
    "circles": "/circles",
    "invitations-nearby": "/network/invitations",
    "circle": "/circles/{circle}",
    "circle-missing": "/circles/{missing}",
    "circle-new": "/circles/new",
    "circle-minutes": "/circles/{circle}/minutes",
    "circle-people": "/circles/{circle}/people",
    "circle-member": "/circles/{circle}/members/{joaquin}",
    "circle-invite": "/circles/{circle}/invite",
    "circle-poster": "/circles/{circle}/poster",
    "circle-requests": "/circles/{circle}/requests",
    "circle-pin": "/circles/{circle}/pin",
    "circle-moving-away": "/circles/moving-away",
    "circle-settings": "/circles/{circle}/settings",
    "questions": "/questions",
    "ask": "/questions/new?circle={circle}",
    "ask-date": "/questions/new?circle={circle}&kind=date",
    "ask-pledge": "/questions/new?again={pledge}",
    "question-proposal": "/questions/{proposal}",
    "question-choice": "/questions/{chooseOne}",
    "question-date": "/questions/{meetingTime}",
    "question-pledge": "/questions/{pledge}",
    "question-sign-up": "/questions/{signUp}",
    "question-task": "/questions/{task}",
    "question-close": "/questions/{proposal}/close",
    "people": "/people",
    "people-followers": "/people?kind=followers",
    "people-nearby": "/people?kind=nearby",
    "people-called": "/people?name=jo",
    "people-called-nobody": "/people?name=zzz",
    "people-end": "/people?before=1",
    "people-blocked": "/people?kind=blocked",
    "profile": "/people/{joaquin}",
    "profile-own": "/people/{own}",
    "profile-named": "/people/{petter}",
    "profile-twin": "/people/{twin}",
    "profile-blocked": "/people/{seller}",
    "edit": "/people/{own}/edit",
    "edit-other": "/people/{joaquin}/edit",
    "search": "/search",
    "search-found": "/search?q=Joaqu%C3%ADn%20Ibarra",
    "search-words": "/search?q=oven%20OR%20clay%20OR%20bread%20OR%20stra*",
    "search-japanese": "/search?q=%E7%9F%B3%E5%9E%A3",
    "search-care": "/search?q=author:me%20OR%20author:joaquin%20sort:best",
    "search-notes": "/search?q=is:private%20author:nobody",
    "search-unclear": "/search?q=-bread",
    "search-nothing": "/search?q=nothing%20at%20all",
    "welcome-done": "/welcome",
    "welcome-start": "/welcome/start",
    "network": "/network",
    "reach": "/network/reach",
    "radio": "/network/radio",
    "rooms": "/network/rooms",
    "requests": "/network/requests",
    "devices": "/settings/devices",
    "settings": "/settings",
    "settings-appearance": "/settings/appearance",
    "settings-privacy": "/settings/privacy",
    "settings-storage": "/settings/storage",
    "recovery": "/recovery",
    "recovery-words": "/recovery/words",
    "recovery-check": "/recovery/words/check",
    "recovery-backups": "/recovery/backups",
    "recovery-shares": "/recovery/shares",
    "recovery-help": "/recovery/shares/help",
    "recovery-move": "/recovery/move",
    "recovery-lost": "/recovery/move/lost",
    "recovery-return": "/recovery/return",
    "link-file": "/link?uri=ssb:blob/classic/" + "A" * 43,
    "link-unknown": "/link?uri=ssb:unknown",
    "status": "/status",
    "publishing": "/publishing",
    "fault": "/people/cut-short",
    "no-page": "/no-such-page",
}
"""The pages that need a session. Ids of the village are in braces."""
CLOSED_PLACES = {"closed": "/", "closed-stale": "/enter/used-before"}
"""The pages that need no session."""


def path_of(template: str, village: Village) -> str:
    """Return the path of a place, with the ids that it names."""
    ids = {"own": village.peer.feed, "missing": MISSING}
    ids |= {name: person.id for name, person in village.people.items()}
    ids |= village.messages
    return template.format_map({name: segment_of(ref) for name, ref in ids.items()})
