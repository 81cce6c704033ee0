"""Stories: questions that need an earlier answer, a second peer, or another folder than Anna's.

The recorder plays them with the release, and the tests with the current code. Steps can be added,
but those that a release has answered must stay as they are.
"""

import re
import socket
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import hosted_phone
import paired_phone
from launcher import DEVICES_PORT
from mock_air import Air
from ports import reserve_port
from releases import segment_of
from replay import LOOPBACK, Peer, Server, attempts, until
from transcript import Transcript

from lichen.library import Client
from lichen.store.lock import DirectoryLock

ONLY_HERE = "this key publishes only here and I have its newest message"
STORIES: dict[str, Callable[[Transcript], None]] = {}
FIRST_RELEASES: dict[str, str] = {}
"""For the stories that d883760c cannot play, the first release that can."""


def story(play: Callable[[Transcript], None]) -> Callable[[Transcript], None]:
    STORIES[play.__name__] = play
    return play


def story_since(commit: str) -> Callable[[Callable[[Transcript], None]], object]:
    def register(play: Callable[[Transcript], None]) -> object:
        FIRST_RELEASES[play.__name__] = commit
        return story(play)

    return register


@story
def encrypted_backup(t: Transcript) -> None:
    t.run("restored", "restore stick --words words.txt")
    t.run("restored", "group list")
    report = t.run("restored", "fsck --full --blobs")["report"]
    assert report["messages"] == sum(t.ids["clock"].values())
    for line in ("private {ben}", "blob has {blob}", "circle list", "shares status", "token list"):
        t.run("restored", line)
    t.run("restored", "post Early", code=6)
    t.run("restored", f"allow-publishing '{ONLY_HERE}'")
    t.run("restored", "post Back")
    for line in ("set stick", "now", "off"):
        t.run("anna", f"identity backups {line}")


@story
def words_and_files(t: Transcript) -> None:
    assert t.run("new", "identity import --words words.txt --yes")["id"] == t.ids["anna"]
    t.run("new", "import export.jsonl.gz --wait-audit")
    t.run("new", "group list")  # unlike the status, it waits until groups are decrypted
    t.run("new", "identity status")
    t.run("newcomer", "bundle read bundle")


@story
def shares(t: Transcript) -> None:
    """The release has collected one answer. Fay opens her share with the key before her move."""
    for owner, keeper in (("anna", "fay"), ("ben", "anna")):
        t.run(f"{owner}-lost", "shares ask")
        text = t.run(keeper, f"shares answer {{{owner}}} --yes <<< {{{owner}_request}}")["answer"]
        t.run(f"{owner}-lost", "shares collect --yes <<< {text}", text=text)
        assert t.run(f"{owner}-lost", "whoami")["id"] == t.ids[owner]


@story
def finished_and_interrupted_move(t: Transcript) -> None:
    for home in ("fay", "fay-moving"):
        assert t.run(home, "whoami")["id"] == t.ids["fay"]
        for line in ("identity move", "log --author {fay}", "private {anna}", "bookmark list"):
            t.run(home, line)
        t.run(home, "post Moved")


@story
def new_move(t: Transcript) -> None:
    new = t.run("anna", "identity move --yes")["new"]
    t.run("anna", "log --author {new}", new=new)
    fay = t.start("fay")
    preview = t.call(fay, "lichen.previewMove", {})
    t.call(fay, "lichen.move", {name: preview[name] for name in ("sequence", "digest")})


@story
def report_to_a_wider_circle(t: Transcript) -> None:
    t.machine.set_clock(later_s=5.5 * 86_400)
    anna = t.start("anna")
    t.run("anna", "poll close {lane_bridge} --anyway")
    until(lambda: anna.call("polls.get", t.ids["bridge"])["answers"])
    t.call(anna, "polls.get", t.ids["bridge"])


@story
def copied_folder(t: Transcript) -> None:
    Path(t.path("fay/origin")).unlink()  # this marks a copy on every kind of file system
    fay = t.start("fay")
    t.run("fay", "post Twice", code=6)
    for method in ("health", "confirmOnlyCopy", "liftGuard", "lastMove", "claimMove"):
        t.call(fay, f"lichen.{method}")
    t.run("fay", "post Once")
    t.call(fay, "lichen.stop")


@story
def devices(t: Transcript) -> None:
    anna = t.start("anna")

    def status_for(cookie: str) -> int:
        return paired_phone.request(anna, "/guide", cookie).status_code

    assert anna.http.get("/guide.json", headers={"cookie": t.ids["session"]}).status_code == 200
    assert [status_for(t.ids[device]) for device in ("phone", "sold_phone")] == [200, 401]
    t.call(anna, "lichen.revokeDevice", "phone")
    assert [status_for(t.ids[device]) for device in ("phone", "tablet")] == [401, 200]
    t.run("anna", "devices revoke tablet")
    t.run("anna", "devices pair")
    t.run("anna", "devices confirm {number}", number=paired_phone.enter_code(anna, "Second")[0])
    t.call(anna, "web.pairDevice")
    t.call(anna, "web.confirmDevice", paired_phone.enter_code(anna, "Third")[0])
    proxied = {"url": paired_phone.HOST, "isProxied": True, "port": DEVICES_PORT}
    t.call(anna, "web.deviceListener", proxied)


@story
def radio(t: Transcript) -> None:
    """A listener gets a feed from the saved frames alone."""
    t.run("anna", "radio status")
    t.run("anna", "radio remove")
    air = t.machine.enter_context(closing(Air()))
    listener = t.start("listener")
    t.run("station", "radio add {device} --bitrate 1200 --duty 1", device=air.device)
    t.run("station", "radio status")
    t.call(listener, "lichen.addRadio", air.setup(duty=None, listenOnly=True))
    until(
        lambda: air.clients and listener.call("lichen.radio")["modems"][0]["state"] == "listening"
    )
    t.call(listener, "lichen.radio")
    for _ in attempts():  # frames are lost until the modem knows which feeds are replicated
        for frame in t.ids["frames"]:
            air.say(bytes.fromhex(frame))
        if [message.key for message in listener.client.feed(t.ids["station"])] == t.ids["on_air"]:
            break
    t.call(listener, "createUserStream", {"id": t.ids["station"], "private": True})
    t.call(listener, "lichen.removeRadio")


@story
def methods_with_files(t: Transcript) -> None:
    anna = t.start("anna")
    new = t.start("new")
    t.note("anna", "lichen start", anna.started)
    t.call(anna, "lichen.makeClock", {"path": t.path("my-clock")})
    t.call(anna, "lichen.makeBundle", {"path": t.path("mine"), "clock": t.path("clock")})
    t.call(anna, "lichen.readBundle", {"path": t.path("bundle"), "force": True})
    t.call(anna, "lichen.importFile", {"path": t.path("export.jsonl.gz")})
    t.call(anna, "lichen.backup", {"path": t.path("plain")})
    t.call(anna, "lichen.setBackups", {"folder": t.path("stick"), "every": "daily"})
    t.call(anna, "lichen.backUpNow")
    t.call(anna, "blobs.addFile", {"path": t.path("picture.png")})
    t.call(anna, "blobs.attach", {"path": t.path("words.txt"), "description": "Words"})
    t.call(anna, "private.unbox", anna.call("get", t.ids["letter"])["content"])
    t.run("anna", "git clone {repo} notes")
    t.run("anna", "git pr checkout {pull}", cwd="notes")
    assert Path(t.path("notes/README.md")).read_text("utf-8").endswith("Beans\nPeas\n")

    first, *more = anna.call("createHistoryStream", {"id": t.ids["ben"], "keys": False, "limit": 3})
    t.call(new, "add", first)
    t.note("new", "createWriteStream", {"result": new.client.sink("createWriteStream", items=more)})
    t.call(new, "latestSequence", t.ids["ben"])
    t.note("new", "blobs.add", {"result": new.client.sink("blobs.add", items=[b"a", b"b"])})
    t.call(new, "blobs.ls")
    t.call(new, "rebuild")
    t.call(new, "lichen.importIdentity", {"secret": Path(t.path("fay/secret")).read_text("utf-8")})
    with DirectoryLock(Path(t.path("anna")), "lock.healer"):
        t.call(anna, "lichen.stepAside")


def note_first_item(t: Transcript, peer: Peer, method: str, *cause: Any) -> None:
    """Note the first item of an endless stream, after the call that causes one."""

    async def read(client: Client) -> Any:
        async with client.source(method, timeout_s=client.timeout_s) as items:
            await client.call("status")  # by its answer, the peer has opened the stream
            if cause:
                await client.call(*cause)
            return await anext(items)

    t.note(peer.home, method, {"result": peer.client.run(read)})


async def ping(client: Client) -> Any:
    async with client.duplex("gossip.ping") as stream:
        await stream.send(1)
        return await anext(stream)


@story
def connections(t: Transcript) -> None:
    listener = t.start("listener")
    other = t.start("station")
    address = other.started["addresses"][0]

    def wait_for_peers(count: int) -> None:
        until(lambda: all(len(peer.call("conn.peers")) == count for peer in (listener, other)))

    for method in ("createSequenceStream", "friends.stream", "blobs.createWants"):
        note_first_item(t, listener, method)
    note_first_item(t, listener, "replicate.changes", "publish", {"type": "note"})
    note_first_item(t, listener, "lichen.hear", "publish", {"type": "note"})
    note_first_item(t, listener, "blobs.changes", "blobs.addFile", {"path": t.path("picture.png")})
    t.note("listener", "gossip.ping", {"result": listener.client.run(ping)})
    other.client.follow(listener.id)
    note_first_item(t, listener, "gossip.changes", "conn.connect", address)
    for method in ("conn.connect", "gossip.add", "gossip.connect"):
        t.call(listener, method, address)
    t.call(listener, "lichen.sync", {"peers": [other.id]})
    for method in ("conn.peers", "conn.addresses", "gossip.peers", "lichen.why"):
        t.call(listener, method)
    t.call(listener, "gossip.get", other.id)
    for line in ("sync", "peers", "addresses", "disconnect {station}", "forget {address}"):
        t.run("listener", line, address=address)
    for methods in (("conn.disconnect", "conn.forget"), ("gossip.disconnect", "gossip.remove")):
        wait_for_peers(0)
        t.run("listener", "connect {address}", address=address)
        wait_for_peers(1)
        for method in methods:
            t.call(listener, method, address)
    t.run("station", "stop")


def start_room(t: Transcript) -> Server:
    """Start a new room. Its links contain the port of its website, which is reserved until then."""
    with socket.socket() as reserved:
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("", 0))
        port = str(reserved.getsockname()[1])
        web = ("--url", f"http://127.0.0.1:{port}", "--web-port", port)
        return t.machine.enter_context(t.machine.server("hall", "room", "start", *LOOPBACK, *web))


@story
def rooms_and_invites(t: Transcript) -> None:
    t.machine.environment["LICHEN_ALLOW_LOOPBACK"] = "1"
    room = start_room(t)
    host = t.start("station")
    guest = t.start("listener")
    t.run("station", "join {url}", url=t.run("hall", "room invite")["url"])
    t.call(host, "rooms.registerAlias", room.started["id"], "hill", True)
    code = t.call(host, "invite.create", {"uses": 1})
    t.call(guest, "invite.accept", code)
    until(lambda: guest.call("rooms.find"))
    t.call(guest, "rooms.find")
    t.run("listener", "rooms find")

    t.call(guest, "lichen.join", t.run("hall", "room invite")["url"])
    until(lambda: host.call("rooms.attendants", room.started["id"]))
    for method in ("list", "attendants", "signIn", "signOut"):
        t.call(host, f"rooms.{method}", room.started["id"])
    t.call(host, "rooms.revokeAlias", room.started["id"], "hill")
    for line in ("list", "who", "sign-in", "sign-out", "alias top", "alias top --revoke"):
        t.run("station", f"rooms {line}")
    host.sign_in()
    segment = segment_of(room.started["id"])
    page = host.http.get(f"/network/room/{segment}.json").raise_for_status()
    t.note("station", "/network/room/ROOM.json", {"data": page.json()})

    def ask() -> str:
        until(
            lambda: all(request["state"] != "waiting" for request in guest.call("invite.requests"))
        )
        return guest.call("lichen.join", host.call("invite.friend", {})["short_link"])["code"]

    t.run("station", "invite friend --note Welcome")
    link = t.call(host, "invite.friend", {"name": "Hill"})["short_link"]
    t.call(guest, "invite.preview", link)
    code = t.call(guest, "lichen.join", link)["code"]
    t.call(host, "invite.requests")
    t.run("station", "invite requests")
    t.call(host, "invite.refuse", code)
    t.run("station", "invite refuse {number}", number=ask())
    t.call(host, "invite.confirm", ask())
    t.run("station", "invite confirm {number}", number=ask())
    t.call(guest, "rooms.leave", room.started["id"])
    t.run("station", "rooms leave {hall}", hall=room.started["id"])


@story
def lab(t: Transcript) -> None:
    few = "--peers 20 --degree 4"
    sizes = dict.fromkeys(("broadcast", "election", "flood", "topology"), few) | {
        "degree": "--peers 100",
        "gossip": "--peers 4 --degree 2 --feeds 2 --minutes 1",
        "joining": "--messages 100 --feeds 4 --near 2",
    }
    t.run("lab", "lab list")
    t.run("lab", "lab corpus corpus --messages 20 --authors 2")
    t.run("lab", "lab replay 1")
    t.run("lab", "lab reproduce beeps/threshold --jobs 1")
    t.run("lab", "lab failures names --small --seeds 1 --jobs 1")
    for name, size in sizes.items():
        t.run("lab", f"lab run {name} {size}")
    t.run("lab", f"lab sweep broadcast {few} --seeds 1 --jobs 1")


def note_twin(t: Transcript, peer: Peer, path: str, **ids: str) -> None:
    """Note the JSON of a page, after ``sign_in``. ``{name}`` stands for one of the ids."""
    segments = {name: segment_of(key) for name, key in ids.items()}
    page = peer.http.get(path.format_map(segments)).raise_for_status()
    t.note(peer.home, path, {"data": page.json()})


@story_since("b76538dc")
def hosting(t: Transcript) -> None:
    """What the host does. ``test_hosting.py`` has what the members do."""
    hosted_phone.reserve_site_port(t.machine)
    hana = t.start("hana")
    street = t.ids["street"]
    hosted_phone.wait_for_site(hana)

    def wait_for_members(*states: str) -> None:
        until(
            lambda: tuple(member["state"] for member in hana.call("lichen.hostedMembers")) == states
        )

    wait_for_members("active", "active", "asking", "left")
    for method in ("lichen.hosting", "lichen.hostedMembers"):
        t.call(hana, method)
    for method in ("poster.show", "poster.requests", "circles.get", "circles.minutes"):
        t.call(hana, method, street)
    for line in ("host status", "host members", "poster show {street}", "poster requests {street}"):
        t.run("hana", line)
    hana.sign_in()
    note_twin(t, hana, "/settings/hosting.json")
    for page in ("poster", "requests"):
        note_twin(t, hana, f"/circles/{{street}}/{page}.json", street=street)

    t.run("hana", "poster admit {street} {kim} --share-history")
    wait_for_members("active", "active", "active", "left")
    until(lambda: hana.call("circles.get", street)["memberCount"] == 5)
    t.call(hana, "lichen.startHosting", {"membersMax": 30})
    t.run("hana", f"host start {hosted_phone.ADDRESS} --space 1GB")
    t.call(hana, "lichen.signInMember", {"member": "Ida"})
    t.run("hana", "host sign-in Jon")
    t.call(hana, "lichen.inviteMember", {"name": "Max"})
    t.run("hana", "host invite Nia")
    t.call(hana, "lichen.hostPoster", {"circle": street, "agrees": False})
    assert t.run("hana", "host agree {street}")["link"] == t.ids["poster_link"]
    t.call(hana, "lichen.removeMember", {"member": "Ida"})
    t.call(hana, "lichen.deleteMember", {"member": "Ida"})
    t.run("hana", "host remove Jon --yes")
    t.run("hana", "host delete Jon --yes")
    t.call(hana, "lichen.restoreMembers", {"folder": t.path("hana-stick")})
    t.run("hana", "host restore hana-stick")
    t.call(hana, "lichen.endHosting", {"days": 60})
    t.run("hana", "host end --cancel")

    site = f"--domain hana.example --behind-proxy --listen-port {DEVICES_PORT}"
    t.run("hana", f"devices site {site}")
    t.call(hana, "web.deviceSite", {"address": None})
    t.call(hana, "circles.removeForGood", {"circle": street, "people": [t.ids["ida"]]})


@story_since("b76538dc")
def poster_in_a_room(t: Transcript) -> None:
    t.machine.environment["LICHEN_ALLOW_LOOPBACK"] = "1"
    start_room(t)
    steward = t.start("station")
    guest = t.start("listener")
    steward.call("lichen.join", t.run("hall", "room invite")["url"])
    circle = steward.call("circles.create", {"name": "Slope", "private": True})["id"]

    def ask(name: str) -> str:
        """Ask under a name; return the number once the steward has the request."""
        guest.call("poster.ask", link, {"name": name})
        return hosted_phone.request_of(steward, circle, name)["code"]

    t.run("station", "poster create Slope --days 14")
    t.run("station", "poster remove Slope")
    link = t.call(steward, "poster.make", circle)["link"]
    t.call(guest, "poster.ask", link, {"name": "Una", "note": "Number 3"})
    code = hosted_phone.request_of(steward, circle, "Una")["code"]
    until(lambda: guest.call("poster.waiting")[0]["state"] == "steward")
    t.call(guest, "poster.waiting")
    t.run("listener", "poster waiting")
    t.call(guest, "poster.cancel", circle)
    t.call(steward, "poster.decline", circle, [code])
    code = ask("Vera")
    t.run("listener", "poster cancel Slope")
    t.run("station", "poster decline Slope {number}", number=code)
    t.call(steward, "poster.admit", circle, [ask("Wanda")], {"shareHistory": True})
    until(lambda: [circle for circle in guest.call("circles.list") if circle["role"] == "member"])
    t.call(guest, "poster.offerDoor", circle)
    until(lambda: steward.call("poster.show", circle)["volunteers"])
    t.call(steward, "poster.chooseDoors", circle, [guest.id])
    t.run("station", "poster choose-helpers Slope --none")
    t.run("listener", "poster become-helper Slope --stop")
    until(lambda: not steward.call("poster.show", circle)["volunteers"])
    t.call(steward, "poster.revoke", circle)


@story_since("a7f43747")
def first_host_on_wifi(t: Transcript) -> None:
    t.machine.environment["RELEASED_WIFI"] = "1"
    hosted_phone.reserve_site_port(t.machine)
    port = t.machine.enter_context(reserve_port())
    host = t.start("new")
    setup = "host setup --my-name Ola --save-words new-words.txt --no-backups --circle Close --yes"
    t.run("new", setup + " --wifi --listen-port {port}", port=str(port))
    (poster,) = t.call(host, "lichen.hostOnWifi", {"port": port})["posters"]
    circle = poster["circle"]
    phone = hosted_phone.Phone(t.machine, wifi_port=port)
    phone.ask_to_join(poster["link"], "Pia")
    code = hosted_phone.request_of(host, circle, "Pia")["code"]
    t.run("new", "poster admit Close {number} --new --share-history", number=code)
    until(lambda: host.call("circles.get", circle)["memberCount"] == 2)
    until(lambda: host.call("lichen.hostedMembers")[0]["state"] == "active")
    phone.wait_for("/account/words", 'action="/account/words"')
    (number,) = {*re.findall(r"\b\d{3}[- ]\d{3}\b", phone.read("/account/words", {}))}
    t.run("new", "host words {number} --reveal", number=number)
    t.call(host, "lichen.noteMemberWords", {"member": "Pia"})
    t.run("new", f"host start {hosted_phone.ADDRESS}")
    t.call(host, "lichen.closeHostAddress", {"address": "wifi"})
    t.run("new", "host start --wifi --listen-port {port} --yes", port=str(port))
    t.run("new", "host close wifi --yes")


@story_since("a7f43747")
def absence_and_move_of_a_host(t: Transcript) -> None:
    t.run("hana", "identity backups set hana-stick")  # a host without backups is asked nothing
    t.machine.set_clock(later_s=8.5 * 86_400)
    hana = hosted_phone.start_host(t.machine, "hana")
    assert t.call(hana, "lichen.hostQuestion")["question"] == "elsewhere"
    hana.sign_in()
    note_twin(t, hana, "/settings/hosting/question.json")
    t.call(hana, "lichen.answerHostQuestion", {"question": "elsewhere", "answer": "yes"})
    t.run("hana", "host answer elsewhere no")
    for page in ("anywhere", "move", "phones", "wifi", "words"):
        note_twin(t, hana, f"/settings/hosting/{page}.json")
    Path(t.path("disk")).mkdir()
    t.call(hana, "lichen.checkHostMove", {"folder": t.path("disk")})
    t.call(hana, "lichen.moveHost", {"folder": t.path("disk")})


@story_since("a7f43747")
def take_over(t: Transcript) -> None:
    """Anna is the deputy of the Shed, and the steward of the Yard."""
    hosted_phone.reserve_site_port(t.machine)
    anna = t.start("anna")
    t.call(anna, "host.checkTakeOver", {"circle": t.ids["shed"]})
    anna.sign_in()
    note_twin(t, anna, "/settings/hosting/take-over.json?circle={shed}", shed=t.ids["shed"])
    t.run("anna", f"host take-over {{shed}} {hosted_phone.ADDRESS} --yes")
    t.call(anna, "host.takeOver", {"circle": t.ids["yard"]})
    Path(t.path("disk")).mkdir()
    t.run("anna", "host move disk --yes")


@story_since("f7ebb7a9")
def sites_of_a_host(t: Transcript) -> None:
    hana = hosted_phone.start_host(t.machine, "hana")
    t.call(hana, "lichen.circleSites", {"circle": t.ids["street"]})
    t.run("hana", "host sites {street}")
    hana.sign_in()
    note_twin(t, hana, "/circles/{street}/sites.json", street=t.ids["street"])


@story_since("f7ebb7a9")
def moving_away_on_a_trusted_wifi(t: Transcript) -> None:
    """The host cannot identify its router. Pia joins there, and asks twice to move away."""
    t.machine.environment["RELEASED_WIFI"] = "unknown router"
    hosted_phone.reserve_site_port(t.machine)
    port = t.machine.enter_context(reserve_port())
    host = t.start("new")
    setup = "host setup --my-name Ola --save-words new-words.txt --no-backups --circle Close --yes"
    t.run("new", setup + " --wifi --listen-port {port}", port=str(port))
    t.run("new", "host trust-wifi --yes")
    route = t.run("new", "host trust-wifi --withdraw")["routeToTrust"]
    (poster,) = t.call(host, "lichen.trustWifi", {"route": route})["posters"]

    phone = hosted_phone.Phone(t.machine, wifi_port=port)
    phone.ask_to_join(poster["link"], "Pia")
    code = hosted_phone.request_of(host, poster["circle"], "Pia")["code"]
    host.call("poster.admit", poster["circle"], [code], {"shareHistory": True})

    def ask_to_move_away() -> None:
        path = "/circles/moving-away"
        (terms,) = until(lambda: re.findall(r'name="sure" value="([^"]+)"', phone.open(path).text))
        phone.read(path, {"act": "begin", "posts": "on", "sure": terms})

    until(lambda: host.call("lichen.hostedMembers")[0]["state"] == "active")
    (group,) = host.call("groups.list")
    phone.wait_for(f"/groups/{segment_of(group['root'])}", 'name="text"')
    ask_to_move_away()
    t.call(host, "lichen.confirmDeleting", {"member": "Pia", "agrees": False})
    ask_to_move_away()
    t.run("new", "host confirm-deleting Pia --yes")
    until(lambda: host.call("lichen.hostedMembers")[0]["state"] == "left")


@story_since("f7ebb7a9")
def nature_in_the_lab(t: Transcript) -> None:
    t.run("lab", "lab run ants --senders 4")
    t.run("lab", "lab run slime --points 200")
    t.run("lab", "lab show")
