"""Questions about what is new in a7f43747. Hosting is asked about in stories."""

from typing import Any

from notation import commands, fill, forms, once, pages

THINGS = ("drill", "saw", "tent")


def reads() -> list[list[Any]]:
    return [
        ["lichen.hostQuestion"],
        *(["circles.get", f"${name}"] for name in ("yard", "shed")),
        *(["circles.minutes", f"${name}"] for name in ("yard", "shed")),
        *(["polls.get", f"${name}"] for name in ("old_jobs", "jobs", "shed_poll")),
        *forms("circles.people", circle="$yard"),
        *forms("circles.previewReplacement", circle="$yard", old="$ben"),
        *forms("groups.isHost", group="$yard_group"),
        *forms("moderation.previewBlock", id="$ben"),
        *once("activity.notifyChat", group="$yard_group"),
        *once("groups.threads", group="$yard_group"),
        *once("gatherings.get", id="$cancelled"),
        *once("market.nearby", circle="$yard"),
        *(["market.offer", {"id": f"${name}"}] for name in THINGS),
        *([f"git.{name}", {"repo": "$almanac"}] for name in ("get", "who", "log")),
    ]


def writes() -> list[list[Any]]:
    return [
        *(["market.deal", {"id": f"${name}_loan"}] for name in THINGS),
        *once("market.add", side="have", way="give", title="Pots", circle="$yard"),
        *once("market.accept", offer="$tent"),
        *once("market.step", id="$saw_loan", act="agree"),
        *once("market.step", id="$drill_loan", act="finish"),
        *forms("circles.setProfile", "name image", circle="$yard", place="14", text="Hens"),
        *once("circles.setProfile", circle="$yard", image=""),
        *once("circles.setProfile", circle="$lane", place="14"),
        *forms("circles.hide", circle="$yard", message="$mention", hidden=True),
        *forms("activity.notifyChat", "people", group="$yard_group", level="off"),
        *once("activity.notifyChat", people=["$ben"], level="off"),
        *forms("gatherings.cancel", "language", id="$gathering", reason="Frost", dryRun=True),
        *once("gatherings.cancel", id="$cancelled", cancelled=False),
        *forms("groups.writeAnyway", group="$yard_group"),
        *forms("polls.keepAnswers", circle="$shed"),
        *once("polls.keepAnswers", circle="$yard"),
        *forms("social.introduce", name="Ann"),
        *once("git.who", repo="$almanac", remove=["$cleo"], threshold=1),
        *once("circles.replace", circle="$yard", person="$ben", old="$cleo", anyway=True),
    ]


READ_COMMANDS = """
circle people $yard; circle minutes $shed; market nearby --circle $yard; market offer $drill
gathering show $cancelled; git who $almanac; host answer
"""
WRITE_COMMANDS = """
market have Rake --way lend --circle $yard; market need Twine --circle $yard
market deal $drill_loan finish; circle profile $yard --place 14 --text Hens --no-photo
circle hide $yard $mention; circle hide $yard $hidden --undo; group write-anyway $yard_group
notify --group $yard_group --level all; notify --with $ben --level off; poll keep $shed
gathering cancel $gathering --reason Frost; gathering cancel $cancelled --undo
poll change $jobs --add-slot 'Till: 1' --drop-slot 1 --yes
circle admit $yard $ben --in-place-of $cleo --anyway --yes
"""
PAGES = """
/activity/groups/{yard_root} /activity/private/{ben} /activity/subscription /circles/people
/circles/{yard} /circles/{yard}/chat-row /circles/{yard}/hide?message={mention}
/circles/{yard}/people /circles/{yard}/people/{ben} /circles/{yard}/profile
/circles/{yard}/replacement?person={ben}&old={cleo} /gatherings/{gathering}/cancel
/groups/{yard_root}/key /market/circles/{yard} /market/circles/{yard}/add /market/loans
/git/{almanac}/people /settings/me /settings/public-network
"""
PUBLIC_PAGES = "/circles/{yard}/people /market/circles/{yard} /market/offers/{drill} /market/loans"


def peer_questions(ids: dict[str, Any]) -> dict[str, list[Any]]:
    return {
        "reads": [fill(call, ids) for call in reads()],
        "pages": pages(PAGES, ids, "token") + pages(PUBLIC_PAGES, ids, "public_token"),
        "read commands": commands(READ_COMMANDS, ids),
        "neighbour write commands": commands(WRITE_COMMANDS, ids),
        "neighbour writes": [fill(call, ids) for call in writes()],
    }


def server_questions(_kind: str, _ids: dict[str, Any]) -> dict[str, list[Any]]:
    return {}
