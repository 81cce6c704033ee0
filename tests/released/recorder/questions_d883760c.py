"""Questions about what is new in d883760c, and about what 385b0c59 was not asked."""

from typing import Any

from notation import NO_MESSAGE, commands, fill, forms, once, pages

KINDS = ("proposal", "choice", "date", "pledge", "sign_up", "task")
POLLS = (
    *(f"{state}_{kind}" for kind in KINDS for state in ("open", "closed")),
    *("house_pledge", "group_poll", "chat_poll", "public_poll"),
    *("by_seats", "bridge", "lane_bridge"),
)
CIRCLES = ("lane", "house", "bakers", "new_bakers", "village", "valley")
WITHOUT_ARGUMENTS = """
manifest status getAddress address multiserver.address version progress latest help blobs.help
friends.help gossip.help links2.help ooo.help query.help friends.graph friends.get
friends.createFriendStream friends.hopStream replicate.upto blobs.ls blobs.room invite.requests
lichen.hops lichen.health lichen.folding lichen.doctor lichen.allowPrivateLink lichen.nearby
lichen.why lichen.setHops lichen.lan lichen.proxy lichen.metered lichen.pubs lichen.tellStrangers
lichen.reach lichen.storage lichen.feedLimit lichen.identityStatus lichen.backups lichen.shares
lichen.lastMove lichen.devices web.deviceStatus
"""


def reads() -> list[list[Any]]:
    lists = ("all", "waiting", "promises", "closed", "board", "nothing")
    return [
        *([method] for method in WITHOUT_ARGUMENTS.split()),
        *forms("circles.list", others=False),
        *(["circles.get", f"${name}"] for name in CIRCLES),
        *(["circles.minutes", f"${name}"] for name in CIRCLES),
        *forms("circles.get", circle="mill"),
        *once("circles.get", circle="nothing"),
        *forms("polls.list", list="open", circle="$lane", limit=2, offset=1),
        *(["polls.list", {"list": name}] for name in lists),
        *(["polls.get", f"${name}"] for name in POLLS),
        *forms("polls.get", id="$well"),
        *once("polls.get", id=NO_MESSAGE),
        *forms("social.moves", id="$fay"),
        *forms("social.sharedCircles", id="$ben"),
        *forms("groups.unsettled", group="House"),
        *forms("activity.requests", "before", limit=5, dismissed=False),
        *forms("activity.openRequest", "before", id="$gus", limit=5),
        *forms("moderation.previewRemoval", id="$ben"),
        *once("git.defaultBranch", repo="$repo"),
        *once("lichen.previewMove", private=True, without=["#baking"]),
        *once("lichen.health", ready=True, version=True),
        *once("lichen.listBlobs", meta=True),
        *once("friends.isBlocking", source="$anna", dest="$dan"),
        *once("blobs.getSlice", key="$blob", start=1, end=4),
        *([f"blobs.{name}", "$blob"] for name in ("has", "get", "meta", "want")),
        *([name, "$ben"] for name in ("getLatest", "getFeedState", "latestSequence", "auth")),
        *once("createLogStream", limit=3, reverse=True),
        *once("createRawLogStream", gt=5, limit=2),
        *once("createUserStream", id="$cleo", private=True),
        *once("lichen.createLogStream", author="$fay"),
        *once("lichen.createUserStream", id="$ben", limit=2),
        *once("lichen.createHistoryStream", id="$ben", reverse=True, limit=2),
        ["lichen.resolve", "$post", "msg"],
        ["ooo.get", "$post"],
        ["ebt.peerStatus", "$ben"],
        ["multiserver.parse", f"net:example.org:8008~shs:{'A' * 43}="],
    ]


def writes() -> list[list[Any]]:
    """No call may leave the peer something to publish by itself, such as a pledge to close."""
    votes = [{"$filter": {"value": {"content": {"type": "vote"}}}}]
    ask = {"title": "What now?", "circle": "$lane", "until": "2026-06-10"}
    move = {"old": "$old_fay", "new": "$fay"}
    return [
        *once("createFeedStream", limit=2),  # these create indexes on first use
        *once("lichen.messagesByType", type="vote"),
        *once("lichen.links", dest="$post"),
        *once("query.read", query=votes),
        *once("query.explain", query=votes),
        *once("backlinks.read", query=[{"$filter": {"dest": "$post"}}]),
        *once("links2.read", query=[{"$filter": {"dest": "$post"}}]),
        *once("private.read", limit=3),
        *forms("polls.ask", "body rule quorum group to", kind="proposal", **ask),
        *once("polls.ask", kind="choice", options=["Tea", "Coffee"], **ask),
        *once("polls.ask", kind="date", options=["2026-06-20 14:00", "2026-06-21"], **ask),
        *once("polls.ask", kind="pledge", options=["10", "20"], unit="hours", **ask),
        *once("polls.ask", kind="sign-up", options=["Monday: 2"], **ask),
        *once("polls.ask", kind="task", title="Sweep", circle="$house"),
        *once("polls.ask", kind="nothing", **ask),
        *forms("polls.answer", "maybe guest", id="$open_proposal", choices=["veto"], reason="No"),
        *once("polls.answer", id="$open_choice", choices=[0]),
        *once("polls.answer", id="$open_date", choices=[1], maybe=[0]),
        *once("polls.answer", id="$open_pledge", choices=["5"], companions=["$ben"]),
        *once("polls.answer", id="$open_sign_up", choices=["Sunday"], guest="Grandma"),
        *once("polls.answer", id="$open_task", choices=["needed"]),
        *once("polls.answer", id="$house_pledge", choices=["100"], amount="10"),
        *once("polls.answer", id="$closed_pledge", done=True),
        *once("polls.answer", id="$chat_poll", withdraw=True),
        *once("polls.answer", id="$closed_proposal", choices=["agree"]),
        *once("polls.close", id="$open_choice"),
        *(["polls.close", {"id": f"$open_{kind}", "anyway": True}] for kind in KINDS),
        *forms("polls.outcome", "choices", id="$closed_proposal", body="We begin"),
        *once("polls.again", id="$closed_choice", until="2026-06-15", zone="UTC"),
        *once("polls.passDown", id="$well"),
        *forms("circles.create", "group people continues", name="Bees", rule="consent"),
        *once("circles.create", name="Plots", group="$group"),
        *forms("circles.change", "rule", circle="$lane", name="Mill Road", quorum=40),
        *once("circles.change", circle="$bakers", name="Mine"),
        *forms("circles.join", "seat", circle="$orchard"),
        *forms("circles.leave", circle="$bakers"),
        *forms("circles.admit", "everybody", circle="$lane", people=["$gus"]),
        *forms("circles.remove", circle="$lane", people=["$gus"]),
        *forms("circles.unseat", circle="$valley", people=["$ben"]),
        *once("circles.invite", circle="$house", people=["$cleo"]),
        *forms("circles.handOver", circle="$lane", to="$ben"),
        *once("social.answerMove", answer="accept", dryRun=True, **move),
        *(
            ["social.answerMove", *move.values(), answer]
            for answer in ("accept", "undo", "dismiss")
        ),
        *forms("activity.dismissRequests", "upTo", id="$gus"),
        *once("market.accept", offer="$jam", quantity="1", price="3 EUR"),
        *once("publish", type="note", text="By hand"),
        ["lichen.publishMany", [{"type": "note"}, {"type": "note", "recps": ["$anna"]}]],
        ["private.publish", {"type": "note"}, ["$anna", "$ben"]],
        ["lichen.allowRadio", False],
        ["lichen.allowPrivateLink", True],
        ["lichen.drill"],
        ["lichen.noteWordsChecked", "$anna"],
        ["lichen.continueBranch"],
        ["lichen.trust", "$ben"],
        ["lichen.saveSetting", "tell_strangers", True],
        ["lichen.feedLimit", 10**9],
        *once("lichen.setReach", way="introducer", on=False),
        *once("lichen.createToken", name="more", scopes=["read"], seconds=60),
        *once("lichen.revokeToken", name="news"),
        *once("web.open", link=""),
        ["invite.revoke", "$link"],
        *([f"gossip.{name}", "global"] for name in ("enable", "disable")),
        ["gossip.reconnect"],
        *([f"{name}.request", "$stranger", True] for name in ("replicate", "ebt")),
        *([f"{name}.block", "$anna", "$stranger", True] for name in ("replicate", "ebt")),
        *([name, "$blob"] for name in ("blobs.push", "lichen.pushBlob", "blobs.pin")),
        *once("lichen.fsck", depth="full", blobs=True),
        ["blobs.rm", "$blob"],
        *once("lichen.rebuild", views=["social_search"]),
        ["lichen.compact"],
        *once("moderation.remove", id="$eve", reason="Noise"),
        ["del", "$dan"],
    ]


READ_COMMANDS = """
circle list; circle list --others; circle show mill; circle show $village; circle minutes $lane
poll list; poll list board --circle mill; poll show $closed_pledge; poll show $open_date
gathering list --circle $house; moves list; moves list $fay; requests; requests $gus; private $cleo
shares status; identity status; identity words --reveal; identity backups show
identity move --dry-run; devices list; devices address; reach status; storage; peers --why
git default-branch $repo main; blob want $blob; help exit-codes; man post; completion bash
service install --dry-run; service status; service logs; service uninstall; desktop status
"""
WRITE_COMMANDS = """
poll new choice Paint --circle mill --option Red --option White --until 2026-06-10 --yes
poll new date Walk --to $ben --date '2026-06-20 14:00' --date 2026-06-21 --zone UTC
poll new pledge Roof --circle $house --steps 50,100 --unit EUR
poll new sign-up Watering --group Allotments --slot 'Monday: 2'
poll answer $open_date 1 --maybe 2 --yes; poll answer $closed_pledge --done
poll close $open_choice --anyway; poll outcome $closed_proposal 'We begin'
poll again $closed_choice --until 2026-06-15 --yes; poll pass-down $well
circle new Bees --pass consent --quorum 50; circle new Flat --private --invite $ben
circle change $lane --name 'Mill Road'; circle join $orchard; circle leave $bakers
circle admit $lane $gus; circle remove $lane $gus; circle unseat $valley $ben
circle invite $house $cleo; circle hand-over $lane $ben
moves accept $old_fay $fay; moves undo $old_fay $fay; moves dismiss $old_fay $fay
requests $gus --dismiss; react $reply 🌱; react $reply --undo; react $letter 👍
edit $chat 'Tea at four?'; delete $chat; allow-private-link; allow-private-link --undo
git name $fork peas; git sync $repo --replicas 0; git pr assign $pull $cleo
git pr label $pull soon; git pr comment $pull --line README.md:4 --message Here
git pr edit $pull --title Pods; git pr react $pull; git pr ready $pull --undo; git pr ready $pull
git pr close $pull; git pr reopen $pull
git pr new $repo --from $fork --base main --head peas --title Again --message Please --draft
git pr merge $pull; git forget $fork
shares give $ben $cleo --yes; shares drill; identity check --words words.txt
radio allow --withdraw; reach introduce --off; reach off; reach onion --off; trust $ben
config set hops 3; config unset hops; open --print; desktop open; blob get $blob --output copy.png
export all.jsonl; export all.db --sqlite; bundle clock my-clock; bundle make mine --clock clock
backup plain; fsck --full; rebuild social_search; compact; block $eve --remove --yes
"""
PAGES = """
/circles /circles/new /circles/{lane} /circles/{house} /circles/{village} /circles/{bakers}
/circles/{lane}/invite /circles/{lane}/members/{ben} /circles/{lane}/minutes
/circles/{lane}/questions /circles/{lane}/settings /questions /questions/new
/questions/{open_choice}/close /requests /requests/{gus} /people/{old_fay} /people/{fay}
/activity/news /message/{post}/menu /network/requests /network/rooms /private/key
/link?uri=ssb:feed/classic/{ben}= /git/message/{repo} /git/{repo}/raw?path=README.md /blob/{blob}
/moderation/{ben}/remove /network/radio /network/reach /storage /settings/devices /recovery
"""
PUBLIC_PAGES = "/circles/{lane} /circles/{house} /questions/{house_pledge} /requests"


def peer_questions(ids: dict[str, Any]) -> dict[str, list[Any]]:
    polls = " ".join(f"/questions/{{{name}}}" for name in POLLS)
    return {
        "reads": [fill(call, ids) for call in reads()],
        "pages": pages(PAGES + polls, ids, "token") + pages(PUBLIC_PAGES, ids, "public_token"),
        "read commands": commands(READ_COMMANDS, ids),
        "further write commands": commands(WRITE_COMMANDS, ids),
        "further writes": [fill(call, ids) for call in writes()],
    }


def server_questions(kind: str, ids: dict[str, Any]) -> dict[str, list[Any]]:
    lines = "admin; ban $eve --comment Noise; notice conduct en words.txt; set --name Town"
    return {"commands": [[kind, *words] for words in commands(lines, ids)], "pages": []}
