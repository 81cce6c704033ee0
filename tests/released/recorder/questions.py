"""What Anna's peer, the room and the pub are asked about the data of the scenarios.

``$name`` stands for an id of a scenario. Each ``about_*`` belongs to the scenario of that name.
A call must not change what a later one answers.
"""

import json
import re
import shlex
from typing import Any

KINDS = ("proposal", "choice", "date", "pledge", "sign_up", "task")
POLLS = (
    *(f"{state}_{kind}" for kind in KINDS for state in ("open", "closed")),
    *("house_pledge", "group_poll", "chat_poll", "public_poll"),
    *("by_seats", "bridge", "lane_bridge"),
)
CHANGED_POLLS = ("rota", "corrected", "withdrawn", "replaced", "walk", "left_behind")
CIRCLES = ("lane", "house", "bakers", "new_bakers", "village", "valley")
THINGS = ("drill", "saw", "tent")
BILLS = ("cabin", "food", "boat", "toll", "mistake", "repaid", "forgiven")
WITHOUT_ARGUMENTS = """
latest friends.graph replicate.upto blobs.ls blobs.room invite.requests lichen.hops lichen.health
lichen.allowPrivateLink lichen.setHops lichen.proxy lichen.metered lichen.pubs lichen.tellStrangers
lichen.reach lichen.storage lichen.feedLimit lichen.identityStatus lichen.backups lichen.shares
lichen.lastMove lichen.devices web.deviceStatus
"""


def call(method: str, /, **options: Any) -> list[Any]:
    return [method, options]


def fill(question: list[Any], ids: dict[str, Any]) -> list[Any]:
    return json.loads(re.sub(r"\$(\w+)", lambda match: ids[match[1]], json.dumps(question)))


def about_apps() -> list[list[Any]]:
    kinds = ("followers", "nearby", "blocked", "friends", "suggested")
    return [
        call("social.home", show="all", hidden=True, limit=5),
        call("social.home", show="following", since=0),
        call("social.channels"),
        call("social.search", query="beans", limit=10),
        call("social.search", query="pot"),
        call("social.people", kind="follows", limit=10),
        *(["social.people", {"kind": kind}] for kind in kinds),
        call("social.people", of="$ben", limit=1),
        call("social.namesOf", id="$anna"),
        call("social.history", id="$edited"),
        call("social.thread", id="$post", hidden=True),
        call("social.name", id="$cleo"),
        call("social.names", ids=["$ben", "$post"]),
        call("social.timeline", limit=4),
        ["social.byName", "Ben"],
        ["social.thingsByName", "Bean thread"],
        call("private.conversations", limit=2),
        call("private.messages", people=["$ben"], limit=10),
        call("private.messages", people=["$cleo"]),
        call("groups.list"),
        call("groups.invitations"),
        call("groups.members", group="$group"),
        call("groups.threads", group="$group", limit=5),
        call("groups.messages", group="$group", root="$group_post", limit=5),
        call("activity.list", unread=True, limit=20),
        call("activity.list", kind="reply"),
        call("activity.threads"),
        call("gatherings.list", list="upcoming", limit=5),
        *(["gatherings.list", {"list": name}] for name in ("attending", "past", "newest")),
        call("gatherings.list", after="$supper", limit=100_000),
        call("gatherings.get", id="$gathering"),
        call("gatherings.calendar", attending=True, language="en"),
        call("articles.get", id="$bens_article"),
        call("articles.list"),
        call("bookmarks.list"),
        call("tags.list", id="$post"),
        call("tags.messages", tag="recipes"),
        call("moderation.settings"),
        call("moderation.hidden", id="$eve"),
        call("moderation.preview", id="$cleo"),
        call("mirror.list", id="$ben"),
        call("mirror.copies", id="$ben"),
        call("git.get", repo="$repo"),
        call("git.get", repo="$private_repo"),
        call("git.list", owner="$anna", kept=False, limit=5),
        call("git.list", kept=True),
        call("git.forks", repo="$repo"),
        call("git.log", repo="$repo", limit=5),
        call("git.who", repo="$repo"),
        call("git.issues.list", repo="$repo", pulls=False),
        call("git.issues.list", repo="$repo", label="plants", assignee="$ben", search="peas"),
        call("git.issues.read", id="$issue"),
        call("git.issues.read", id="$pull"),
        call("git.pulls.diff", id="$pull", revision=None, since=None),
        call("git.pulls.locate", id="$pull", revision=None),
        call("market.nearby", list="have", kind="tools", area="Harbour", limit=5),
        call("market.nearby", list="need", limit=100_000),
        call("market.offer", id="$ladder"),
        call("market.expiring"),
        call("market.mine", all=True),
        call("market.thing", offer="$bicycle"),
        call("market.accounts.list"),
        call("market.accounts.statement", id="$account", limit=2),
        call("market.export", what="entries", account="$account", language="en"),
        *(call("market.export", what=what) for what in ("deals", "due", "all")),
        ["whoami"],
        ["getVectorClock"],
        ["get", "$post"],
        ["get", {"id": "$letter", "private": True, "meta": True}],
        ["createHistoryStream", {"id": "$ben", "limit": 3}],
        ["friends.hops"],
        ["friends.isFollowing", {"source": "$anna", "dest": "$ben"}],
        ["blobs.size", "$blob"],
        ["lichen.tokens"],
        ["invite.list"],
    ]


def about_circles() -> list[list[Any]]:
    lists = ("all", "waiting", "promises", "closed", "board")
    return [
        *([method] for method in WITHOUT_ARGUMENTS.split()),
        call("circles.list", others=False),
        *(["circles.get", f"${name}"] for name in CIRCLES),
        *(["circles.minutes", f"${name}"] for name in CIRCLES),
        call("circles.get", circle="mill"),
        call("polls.list", list="open", circle="$lane", limit=2, offset=1),
        *(["polls.list", {"list": name}] for name in lists),
        *(["polls.get", f"${name}"] for name in POLLS),
        call("polls.get", id="$well"),
        call("social.moves", id="$fay"),
        call("social.sharedCircles", id="$ben"),
        call("groups.unsettled", group="House"),
        call("activity.requests", limit=5, dismissed=False),
        call("activity.openRequest", id="$gus", limit=5),
        call("moderation.previewRemoval", id="$ben"),
        call("git.defaultBranch", repo="$repo"),
        call("lichen.previewMove", private=True, without=["#baking"]),
        call("lichen.listBlobs", meta=True),
        call("friends.isBlocking", source="$anna", dest="$dan"),
        call("blobs.getSlice", key="$blob", start=1, end=4),
        *([f"blobs.{name}", "$blob"] for name in ("has", "get", "meta", "want")),
        *([name, "$ben"] for name in ("getLatest", "getFeedState", "latestSequence", "auth")),
        call("createLogStream", limit=3, reverse=True),
        call("createRawLogStream", gt=5, limit=2),
        call("createUserStream", id="$cleo", private=True),
        ["lichen.resolve", "$post", "msg"],
        ["ooo.get", "$post"],
        ["ebt.peerStatus", "$ben"],
    ]


def about_host() -> list[list[Any]]:
    return [
        *([method] for method in ("lichen.hosting", "lichen.hostedMembers", "poster.waiting")),
        *(["circles.get", f"${name}"] for name in ("club", "pond")),
        *(["circles.minutes", f"${name}"] for name in ("club", "pond")),
        *(["polls.get", f"${name}"] for name in CHANGED_POLLS),
        call("gatherings.get", id="$walk_gathering"),
        call("groups.threads", group="$club_group"),
        call("groups.members", group="$club_group"),
        call("social.followsByName", name="ben"),
        call("social.locate", id="$reply", private=False),
        *(["social.locate", {"id": key, "private": True}] for key in ("$letter", "$rota")),
        call("social.locate", id="$after_change", private=True),
        call("poster.show", circle="$club"),
        call("poster.requests", circle="$club", withDeclined=True),
    ]


def about_neighbours() -> list[list[Any]]:
    return [
        ["lichen.hostQuestion"],
        *(["circles.get", f"${name}"] for name in ("yard", "shed")),
        *(["circles.minutes", f"${name}"] for name in ("yard", "shed")),
        *(["polls.get", f"${name}"] for name in ("old_jobs", "jobs", "shed_poll")),
        call("circles.people", circle="$yard"),
        call("circles.previewReplacement", circle="$yard", old="$ben"),
        call("groups.isHost", group="$yard_group"),
        call("moderation.previewBlock", id="$ben"),
        call("activity.notifyChat", group="$yard_group"),
        call("groups.threads", group="$yard_group"),
        call("gatherings.get", id="$cancelled"),
        call("market.nearby", circle="$yard"),
        *(["market.offer", {"id": f"${name}"}] for name in THINGS),
        *([f"git.{name}", {"repo": "$almanac"}] for name in ("get", "who", "log")),
    ]


def about_teams() -> list[list[Any]]:
    return [
        ["social.hasPublicNetwork"],
        ["circles.get", "$workshop"],
        call("lichen.circleSites", circle="$workshop"),
        call("market.accounts.statement", id="$workshop_account"),
        call("git.releases.list", repo="$plans", limit=5),
        *([f"git.{name}", {"repo": "$plans"}] for name in ("get", "who", "log")),
    ]


def about_expenses() -> list[list[Any]]:
    return [
        *(call(f"market.expenses.{name}", circle="$trip") for name in ("list", "settle", "people")),
        *(call("market.expenses.get", bill=f"${name}") for name in BILLS),
        ["circles.get", "$trip"],
        ["circles.minutes", "$trip"],
        call("groups.threads", group="$trip_group"),
        *(call(f"git.{name}", repo="$seeds") for name in ("get", "who", "log")),
        *(call("git.issues.read", id=f"${name}") for name in ("seeds_issue", "seeds_pull")),
    ]


def reading_calls(ids: dict[str, Any]) -> list[list[Any]]:
    topics = (about_apps, about_circles, about_host, about_neighbours, about_teams, about_expenses)
    return [fill(question, ids) for topic in topics for question in topic()]


def server_questions(kind: str, ids: dict[str, Any]) -> dict[str, list[Any]]:
    """Return the commands for a room or pub, and the paths of its website."""
    lines = ["status", "members", "bans", "invites", "set", "invite", "add $eve", "unban $dan"]
    invite = "/" + ids[f"{kind}_invite"].split("/", 3)[3]
    paths = ["/", "/health", "/notice/news", invite]
    if kind == "room":
        lines += ["aliases", "names"]
        paths += [f"{invite}&encoding=json", "/alias/ben?encoding=json"]
    return {"commands": [fill([kind, *shlex.split(line)], ids) for line in lines], "pages": paths}
