"""Questions about what Lichen offers since 385b0c59."""

from typing import Any

from notation import NO_MESSAGE, commands, fill, forms, once, pages


def reads() -> list[list[Any]]:
    kinds = ("followers", "nearby", "blocked", "friends", "suggested")
    return [
        *forms("social.home", "before since", show="all", hidden=True, limit=5),
        *once("social.home", show="following", since=0),
        *once("social.home", show="nothing"),
        *forms("social.channels", "before"),
        *forms("social.search", "after", query="beans", limit=10),
        *once("social.search", query="pot"),
        *once("social.search", query=" "),
        *forms("social.people", "of name before", kind="follows", limit=10),
        *(["social.people", {"kind": kind}] for kind in kinds),
        *once("social.people", of="$ben", limit=1),
        *once("social.people", limit=0),
        *forms("social.namesOf", id="$anna"),
        *forms("social.history", id="$edited"),
        *forms("social.thread", id="$post", hidden=True),
        *once("social.thread", id=NO_MESSAGE),
        *once("social.thread", id="nothing"),
        *forms("social.name", id="$cleo"),
        *forms("social.names", ids=["$ben", "$post", "nothing", 7]),
        *forms("social.timeline", "lt", limit=4),
        ["social.byName", "Ben"],
        ["social.byName", "Ben", {"limit": 1, "after": "", "unknown": 1}],
        ["social.byName", "Ben", None],
        ["social.byName"],
        ["social.thingsByName", "Bean thread"],
        *forms("private.conversations", limit=2),
        *forms("private.messages", people=["$ben"], limit=10),
        *once("private.messages", people=["$cleo"]),
        *once("private.messages", people=["nobody"]),
        *forms("groups.list"),
        *forms("groups.invitations"),
        *forms("groups.members", group="$group"),
        *once("groups.members", group="$choir"),
        *forms("groups.threads", group="$group", limit=5),
        *forms("groups.messages", group="$group", root="$group_post", limit=5),
        *forms("activity.list", "kind before", unread=True, limit=20),
        *once("activity.list", kind="reply"),
        *forms("activity.threads"),
        *forms("gatherings.list", "after", list="upcoming", limit=5),
        *(["gatherings.list", {"list": name}] for name in ("attending", "past", "newest", "no")),
        *once("gatherings.list", after="$supper", limit=100_000),
        *forms("gatherings.get", id="$gathering"),
        *once("gatherings.get", id=NO_MESSAGE),
        *forms("gatherings.calendar", "id", attending=True, language="en"),
        *once("gatherings.calendar", id="$gathering", language="xx"),
        *forms("articles.get", id="$bens_article"),
        *forms("articles.list"),
        *forms("bookmarks.list"),
        *forms("tags.list", id="$post"),
        *forms("tags.messages", tag="recipes"),
        *once("tags.messages", tag="nothing"),
        *forms("moderation.settings"),
        *forms("moderation.hidden", id="$eve"),
        *forms("moderation.preview", id="$cleo"),
        *forms("mirror.list", id="$ben"),
        *forms("mirror.copies", id="$ben"),
        *forms("git.get", repo="$repo"),
        *once("git.get", repo="$private_repo"),
        *once("git.get", repo=NO_MESSAGE),
        *forms("git.list", "before", owner="$anna", kept=False, limit=5),
        *once("git.list", kept=True),
        *forms("git.forks", repo="$repo"),
        *forms("git.log", "before", repo="$repo", limit=5),
        *once("git.who", repo="$repo"),
        *forms("git.issues.list", "label assignee search before", repo="$repo", pulls=False),
        *once("git.issues.list", repo="$repo", pulls="true", state="all", limit="5"),
        *once("git.issues.list", repo="$repo", label="plants", assignee="$ben", search="peas"),
        *once("git.issues.list", repo="$repo", state="nothing"),
        *forms("git.issues.read", id="$issue"),
        *once("git.issues.read", id="$pull"),
        *once("git.pulls.diff", id="$pull", revision=None, since=None),
        *once("git.pulls.diff", id="$issue"),
        *once("git.pulls.locate", id="$pull", revision=None),
        *forms("market.nearby", "after words", list="have", kind="tools", area="Harbour", limit=5),
        *once("market.nearby", words=80, area=7),
        *once("market.nearby", list="need", limit=100_000),
        *once("market.nearby", words=True),
        *forms("market.offer", id="$ladder"),
        *forms("market.expiring"),
        *forms("market.mine", all=True),
        *forms("market.thing", offer="$bicycle"),
        *forms("market.accounts.list"),
        *forms("market.accounts.statement", "after", id="$account", limit=2),
        *forms("market.export", what="entries", account="$account", language="en"),
        *(["market.export", {"what": what}] for what in ("deals", "due", "all", "nothing")),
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


def writes() -> list[list[Any]]:
    dry = {"dryRun": True}
    placement_members = "root fork branch answers channel contentWarning people"
    when = {"start": "2026-07-01T10:00", "zone": "UTC"}
    details = "end location description image imageName"
    offer = "way kind text area image quantity price from days replaces language"
    letter = {"text": "Hello @Ben", "asWritten": False, "contentWarning": "frost", **dry}
    return [
        ["messagesByType", {"type": "vote"}],  # these two create indexes on first use
        ["links", {"dest": "$post"}],
        *forms("social.post", placement_members, text="Hello @Ben #garden", asWritten=False, **dry),
        *forms("social.post", text="Aside", root="$reply", fork=True, **dry),
        *once("social.post", text="So", root="$post", branch="$reply", answers="$reply", **dry),
        *once("social.post", text="So", root="$post", branch=["$reply"], channel="#Peas", **dry),
        *once("social.post", text="@Ben @Cleo", people={"Ben": None, "Cleo": "$cleo"}, **dry),
        *once("social.post", text="In public", root="$letter"),
        *once("social.post", text="x" * 9000),
        *once("social.post", text=""),
        *forms("social.edit", "people", id="$edited", text="Second draft", **dry),
        *once("social.edit", id="$bens_post", text="Not mine"),
        *forms("social.vote", id="$reply", value=1, expression="Yum", **dry),
        *once("social.vote", id="$bens_post", value=0),
        *once("social.vote", id="$letter"),
        *once("social.vote", id="$post", value=2),
        *forms("social.subscribe", channel="garden", subscribed=True, **dry),
        *forms("social.setName", id="$ben", name="Baker", **dry),
        *forms("social.setPrivateName", id="$cleo", name="Neighbour", **dry),
        *once("social.setProfile", description=None, **dry),
        *once("social.setProfile", name="Anna", **dry),
        *once("social.setProfile", **dry),
        *forms("social.setProfile", "id", name="Ann", description="Grower", image="$blob", **dry),
        *forms("social.undoTime", seconds=10),
        *forms("private.write", "root mentions", people=["$ben"], **letter),
        *once("private.write", people=["$ben"], text="@Ben", mentions={"Ben": None}, **dry),
        *once("private.write", people=["$ben"], text="Good", root="$letter"),
        *forms("groups.write", "root mentions", group="$group", **letter),
        *once("groups.write", group="$group", text="Thanks", root="$group_post"),
        *once("groups.create", name="Bees", people=["$ben"], text=None, unknown=1),
        *once("groups.create", name=""),
        *once("groups.invite", group="$group", people=["$stranger"]),
        *once("groups.accept", group="$choir"),
        *once("groups.invite", group="$choir", people=["$cleo"], text=None),
        *once("groups.decline", group="$chess"),
        *forms("groups.leave", group="$choir"),
        *forms("private.markRead", people=["$cleo"]),
        *forms("activity.markRead", "upTo", kind="reply"),
        *forms("activity.setThread", "reason until", id="$reply", state="muted"),
        *once("activity.setThread", id="$post", state="default"),
        *forms("activity.hook", "command", test=False),
        *once("activity.hook", command=["true"], test=1),
        *once("activity.hook"),
        *once("activity.hook", command=[]),
        *forms("gatherings.create", details, title="Fair", **when, **dry),
        *once("gatherings.create", title="Fair", start="2026-07-01", zone="UTC"),
        *once("gatherings.create", title="Fair", end=False, **when),
        *forms("gatherings.edit", details, id="$gathering", title="Seed fair", **dry),
        *once("gatherings.edit", id="$gathering", location="", **dry),
        *forms("gatherings.attend", id="$gathering", attending=True, **dry),
        *once("gatherings.attend", id="$supper", attending=None, **dry),
        *once("gatherings.attend", id="$supper", **dry),
        *forms("gatherings.reminders", "before", dismiss=False),
        *forms("articles.publish", "people", title="Mulch", text="Straw", summary="Cover", **dry),
        *once("articles.publish", title="Mulch", text="Straw", recps=[], **dry),
        *forms("bookmarks.set", id="$reply", remove=False),
        *forms("tags.set", id="$reply", tag="praise", remove=False),
        *once("tags.set", id="$reply", tag="$tag"),
        *forms("mirror.add", ids=["$cleo"], list=False),
        *forms("mirror.remove", ids=["$cleo"], list=False),
        *once("mirror.add", ids=["$dan"]),
        *forms("mirror.quota", total=10**9, perFeed=10**8, feeds=20),
        *once("mirror.quota", feeds=-1),
        *forms("mirror.publish", **dry),
        *(["mirror.publish", {"daily": daily}] for daily in (True, None, False)),
        *once("git.create", name="seeds", description="Lists", recps=None, unknown=1),
        *once("git.create", name="secrets", recps=["$ben"]),
        *once("git.create", name="own", recps=[]),
        *once("git.fork", repo="$fork", name="again"),
        *once("git.name", repo="$fork", name="peas"),
        *forms("git.star", repo="$fork", starred=True),
        *once("git.star", repo="$fork", starred=False),
        *once("git.who", repo="$private_repo", add=["$ben"], remove=[], threshold=None),
        *once("git.who", repo="$repo", add=["nobody"]),
        *forms("git.quota", quota=10**9),
        *once("git.sync", repo="$repo", authors=[], replicas=0, wait=0),
        *once("git.open", repo="$repo", push=False, wait=None),
        *once("git.push", repo="$repo", path="nowhere", commands=[], options=[]),
        *once("git.issues.create", repo="$repo", title="Mice", text=None, pulls=0, draft=None),
        *once("git.issues.create", repo="$repo"),
        *once("git.issues.comment", id="$issue", text="Soon", verdict=None, line=None),
        *once("git.issues.comment", id="$pull", text="Here", path="README.md", line="4"),
        *forms("git.issues.edit", "title text labels assignees draft", id="$issue", open=False),
        *once("git.issues.edit", id="$issue", labels={"plants": 0, "soon": 1}),
        *forms("git.issues.react", "comment", id="$issue", emoji="🌱"),
        *once("git.pulls.merge", id="$pull", revision=None),
        *once("git.forget", repo="$fork"),
        *forms("market.add", offer, side="have", title="Spade", **dry),
        *once("market.add", side="have", title=2026, quantity=3, days=7, price="2 EUR", **dry),
        *once("market.add", side="need", title="Pot", replaces="$offer", **dry),
        *once("market.add", side="have", title=True, **dry),
        *forms("market.renew", id="$offer", days=10, **dry),
        *once("market.renew", id="$offer", days="20", **dry),
        *forms("market.withdraw", id="$offer", **dry),
        *forms("market.deal", id="$deal"),
        *forms("market.step", "text", id="$request", act="agree"),
        *once("market.step", id="$deal", act="thanks", text="A fine bicycle"),
        *once("market.step", id="$deal", act="nothing"),
        *once("market.pay", id="$unpaid", account=None),
        *once("market.accept", offer="$jam", price=None, witnesses=None, public=None),
        *once("market.accept", offer="$ladder"),
        *once("market.accounts.propose", people=["$ben"], limit="5 h", group=None, name=None),
        *once("market.accounts.propose", group="$group", limit={"value": "5", "unit": "kg"}),
        *forms("market.accounts.agree", "language", id="$proposed", limit="8 h"),
        *once("market.accounts.leave", id="$proposed"),
        *once("market.accounts.pay", id="$account", amount="1,5", language="de", person=None),
        *once("market.accounts.charge", id="$account", amount={"value": "2", "unit": "EUR"}),
        *once("market.accounts.pay", id="$account", amount="9000 EUR", note="Too much"),
        *forms("market.accounts.confirm", id="$charge"),
        *forms("market.accounts.dispute", id="$wrong_charge", note="Twice"),
        *once("market.accounts.correct", id="$payment", amount="60 EUR", note=None),
        *forms("moderation.mute", "id", word="casino", reason="Noise", until="2026-08-01"),
        *forms("moderation.unmute", "id", word="casino"),
        *forms("moderation.unmute", "word", id="$eve"),
        *forms("moderation.setList", id="$ben", on=True),
        *forms("moderation.setShown", id="$eve", on=True),
        *forms("moderation.setThreshold", on=False),
        *forms("moderation.block", id="$stranger", reason="Spam", private=True, **dry),
        *forms("moderation.unblock", id="$stranger"),
        *forms("social.follow", id="$stranger", **dry),
        *forms("social.block", id="$stranger", **dry),
        *forms("social.unfollow", id="$stranger", **dry),
        *once("social.follow", id="$anna"),
        *forms("social.delete", id="$spare", **dry),
    ]


READ_COMMANDS = """
whoami; status; health; doctor; peers; addresses; nearby; lan; proxy; metered; hops; paths
config list; config get verify; LICHEN_HOPS=3 LICHEN_PORT=9000 LICHEN_WS_PORT=9001 config list
LICHEN_HOST=127.0.0.1 LICHEN_VERIFY=chain LICHEN_LAN=false LICHEN_PROXY=tor config list
LICHEN_METERED=false LICHEN_PUBS=true LICHEN_WEB=false LICHEN_WEB_PORT=9002 config list
token list; invite list; rooms list; blob has $blob; blob room; log --limit 500
log --type vote --author Ben --since 2026-05; home; home --hidden --show following; channels
thread $post --hidden; thread nothing; history $edited; search beans; people; people followers
people --of Ben; names $anna; private; private Ben; activity; activity --threads; notify
group list; group show Allotments; group show Allotments $group_post
gathering list; gathering list past; gathering show $gathering; gathering reminders
gathering calendar $gathering; article list; article show $article; bookmark list; tag list
tag list $post; tag show recipes; hidden; hidden $eve; blocklist $cleo
mirror list; mirror list Ben; mirror copies; mirror quota
git list; git log $repo; git log --all; git forks $repo; git who $repo; git quota
git issue list $repo; git issue show $issue; git pr list $repo; git pr show $pull; git pr diff $pull
market nearby; market offer $ladder; market mine --all; market history $bicycle
market account list; market account show $account; market export entries
"""
WRITE_COMMANDS = """
post 'Hello @Ben' --channel garden --warning frost --dry-run; post Reply --root $post
post Secret --to Ben; post Ours --group Allotments
publish <<< '{"type":"note","text":"By hand"}'; edit $edited 'Third draft'; delete $spare
name Ben Baker; name $cleo Neighbour --private; name $cleo --private --remove
follow $stranger; unfollow $stranger; block $stranger --private --reason Spam; unblock $stranger
channels --subscribe garden; activity --mute-thread $post; activity --mark-read
private Cleo --mark-read
group write Allotments Hello --dry-run; group accept $choir; group decline $chess
group new Bees --invite $ben; group invite $choir $cleo; group leave $choir --for-good
gathering new Fair --start 2026-07-01T10:00 --zone UTC --place Barn
gathering edit $gathering --title Fair; gathering attend $gathering; gathering decline $supper
article publish Mulch --summary Cover <<< Straw; bookmark add $reply; bookmark remove $reply
tag add $reply praise; tag remove $reply praise; mute --word casino --until 2026-08-01
unmute --word casino; hidden $eve --always-show; blocklist $ben --subscribe
mirror add $cleo; mirror publish --dry-run; mirror remove $cleo; mirror quota --feeds 20
git create seeds --no-remote --description Lists; git star $fork; git star $fork --undo
git fork $fork --no-remote; git issue new $repo --title Mice --message Many
git issue comment $issue --message Soon; git issue label $issue soon; git issue assign $issue $cleo
git issue edit $issue --title Peas; git issue react $issue; git issue close $issue
git issue reopen $issue; git pr review $pull approve --message Fine
market have Spade --price '5 EUR' --days 7 --quantity 2; market need Pot --dry-run
market renew $offer --days 10; market withdraw $offer; market deal $deal
market deal $request agree --note Yes
market accept $jam --quantity 1 --price '3 EUR'; market pay $unpaid
market account new '5 h' $ben; market account agree $proposed '8 h'; market account leave $proposed
market account pay $account 1.5 Hedge; market account charge $account 2 Plums
market account confirm $charge; market account dispute $wrong_charge Twice
market account correct $payment 60; token create more --scope read; token revoke more
blob add picture.png; blob pin $blob; invite revoke $link; hops 3
"""
PAGES = """
/index /index?show=following /index?hidden /thread/{post} /thread/{post}?hidden /thread/{reply}
/channels /channel/garden /message/{post} /message/{gathering} /message/{edited}/edit
/message/{edited}/delete /message/{edited}/history /write /write/held/nothing /settings/writing
/names /people /people?kind=followers /people/{anna} /people/{ben} /people/{dan}
/people/{anna}/edit /people/{cleo}/edit /search /search?q=beans /search?q=Ben /welcome
/private /private/new /private/{ben} /private/{cleo}
/groups /groups/new /groups/{group_root} /groups/{group_root}/thread/{group_post}
/groups/{choir_root}/invitation /groups/{group_root}/people /groups/{group_root}/invite
/groups/{group_root}/leave /activity /activity/settings /activity/thread/{post}
/gatherings /gatherings?list=past /gatherings/new /gatherings/calendar /gatherings/{gathering}
/gatherings/{gathering}/edit /articles /articles/write /articles/{article} /bookmarks /tags
/tags/{tag} /moderation /moderation/{eve} /moderation/{cleo}/list /mirror /mirror/{ben}
/git /git/message/{issue} /git/{repo} /git/{repo}?path=README.md /git/{private_repo} /git/{fork}
/git/{repo}/commits /git/{repo}/commit/{sha}
/git/{repo}/compare?base=v1&at=main /git/{repo}/branches /git/{repo}/activity /git/{repo}/releases
/git/{repo}/forks /git/{repo}/people /git/{repo}/issues /git/{repo}/pulls /git/{repo}/issues/new
/git/{repo}/pulls/new /issues/{issue} /issues/{pull} /issues/{issue}/edit /issues/{pull}/files
/issues/{pull}/line/{place}
/market /market/add /market/offers/{ladder} /market/offers/{bicycle} /market/offers/{offer}/edit
/market/mine /market/deals/new/{jam} /market/deals/{deal} /market/deals/{request}
/market/things/{bicycle} /market/accounts /market/accounts/new /market/accounts/{account}
/market/entries/{payment} /market/export
/network /network/connect /network/invite /network/invite/{link} /network/room/{room} /guide
/publishing /settings /settings/data /status /subscribe/people/{ben} /subscribe/channel/garden
/subscribe/thread/{post} /nothing
"""
PUBLIC_PAGES = "/index /thread/{post} /people/{ben} /private /groups /git/{private_repo} /settings"


def peer_questions(ids: dict[str, Any]) -> dict[str, list[Any]]:
    return {
        "reads": [fill(call, ids) for call in reads()],
        "pages": pages(PAGES, ids, "token") + pages(PUBLIC_PAGES, ids, "public_token"),
        "read commands": commands(READ_COMMANDS, ids),
        "write commands": commands(WRITE_COMMANDS, ids),
        "writes": [fill(call, ids) for call in writes()],
    }


def server_questions(kind: str, ids: dict[str, Any]) -> dict[str, list[Any]]:
    lines = "status; members; bans; invites; set; invite; add $eve; remove $eve; unban $dan"
    invite = "/" + ids[f"{kind}_invite"].split("/", 3)[3]
    paths = ["/", "/health", "/notice/news", invite]
    if kind == "room":
        lines += "; aliases"
        paths += [f"{invite}&encoding=json", "/alias/ben?encoding=json"]
    return {"commands": [[kind, *words] for words in commands(lines, ids)], "pages": paths}
