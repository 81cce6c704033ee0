"""A made-up village: people with names in several scripts, threads, and a peer among them.

Everything is signed here and imported from a file, so pages show it as they show replicated
messages. All of these people and their texts are fictional.
"""

import os
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import msgspec
import orjson
from peers import wait_until

from lichen.feed.formats.sealing import SEAL_BYTES, seal_content
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId, MsgId
from lichen.lab.corpus.feed import SignedFeed
from windows import WebPeer

MINUTE_MS = 60_000
HOUR_MS = 60 * MINUTE_MS
DAY_MS = 24 * HOUR_MS


class Person(SignedFeed):
    """Somebody with a feed of their own and no peer."""

    def __init__(self, number: int, name: str = "") -> None:
        super().__init__(generate_identity(number.to_bytes(32, "big")))
        self.lines: list[bytes] = []
        if name:
            self.say(type="about", about=self.id, name=name)

    def say(self, at_ms: float | None = None, **content: Any) -> MsgId:
        """Sign a message and return its id. With ``recps`` it is encrypted."""
        payload: object = content
        if "recps" in content:
            box = seal_content(orjson.dumps(content), self.id, os.urandom(SEAL_BYTES))
            payload = orjson.loads(box)
        message = self.add(payload, at_ms or now_ms() - 9 * DAY_MS)
        self.lines.append(
            orjson.dumps(
                {"key": message.key, "value": orjson.Fragment(message.data), "timestamp": 0}
            )
        )
        return message.key

    def post(self, ago_ms: float, text: str, **content: Any) -> MsgId:
        """Sign a post that was written so long ago."""
        return self.say(now_ms() - ago_ms, type="post", text=text, **content)

    def follow(self, *people: Person | FeedId) -> None:
        """Follow people."""
        for person in people:
            target = person.id if isinstance(person, Person) else person
            self.say(type="contact", contact=target, following=True)

    def like(self, key: MsgId, expression: str = "") -> None:
        """Like a message."""
        self.say(type="vote", vote={"link": key, "value": 1, "expression": expression})


class Village(msgspec.Struct):
    """The peer, its neighbour, and the content of their logs."""

    peer: WebPeer
    neighbour: WebPeer
    folder: Path
    people: dict[str, Person]
    messages: dict[str, MsgId]


def now_ms() -> float:
    """Return the time as messages carry it."""
    return float(int(time.time() * 1000))


def bring(peer: WebPeer, file: Path, *people: Person) -> None:
    """Import into a peer what people have signed since the last call."""
    file.write_bytes(b"".join(line + b"\n" for person in people for line in person.lines))
    for person in people:
        person.lines.clear()
    peer.load(file)


def settle_village(start: Callable[..., WebPeer], folder: Path) -> Village:
    """Start the peer of Maren Holm and the one of Ilse Quandt, with everybody they know."""
    village = Village(start(), start(), folder, _people(), {})
    peer = village.peer
    ilse = village.neighbour
    ilse.publish({"type": "about", "about": ilse.feed, "name": "Ilse Quandt"})
    peer.publish({"type": "about", "about": peer.feed, "name": "Maren Holm"})
    peer.publish(
        {
            "type": "about",
            "about": peer.feed,
            "description": "Beekeeper, badly. I mend **clocks** and answer slowly, on paper if"
            " you like. North side of the common, second gate.",
        }
    )
    _form_circle(village)
    _talk(village)
    followed = ("joaquin", "wanjiru", "aoi", "lidia", "salma", "petter")
    for name in followed:
        peer.follow(village.people[name].id)
    peer.follow(ilse.feed)
    ilse.follow(peer.feed)
    peer.publish({"type": "about", "about": village.people["petter"].id, "name": "Old Petter"})
    peer.block(village.people["seller"].id)
    peer.connect(ilse.address)
    wait_until(lambda: ilse.feed in peer.connected())
    wait_until(lambda: ilse.received(peer.feed) >= peer.call("status")["ownSequence"])
    return village


def add_chat(village: Village) -> None:
    """Fill the conversation with Joaquín and Aoi: a year of messages, then today's."""
    peer = village.peer
    joaquin = village.people["joaquin"]
    aoi = village.people["aoi"]
    recps = [peer.feed, joaquin.id, aoi.id]
    file = village.folder / "chat.jsonl"
    chores = ("Hens fed, gate shut.", "Watered the beans.", "Turned the bricks.")
    for days in range(365, 0, -1):
        (joaquin, aoi)[days % 2].post(days * DAY_MS, chores[days % 3], recps=recps)
    question = joaquin.post(
        50 * MINUTE_MS, "The oven is dry. Shall we fire it on Saturday?", recps=recps
    )
    bring(peer, file, aoi, joaquin)
    post = {"type": "post", "root": question, "recps": recps}
    own = peer.call("publish", {**post, "text": "Yes! I'll bring the dough.", "quote": question})[
        "key"
    ]
    aoi.post(0, "薪は私が持っていきます", root=question, branch=own, recps=recps)
    joaquin.say(type="vote", vote={"link": own, "value": 1, "expression": "🍞"}, recps=recps)
    bring(peer, file, aoi, joaquin)
    peer.publish({**post, "text": "Ten o'clock, at the second gate."})


def _people() -> dict[str, Person]:
    names = {
        "joaquin": "Joaquín Ibarra",
        "wanjiru": "Wanjirũ Kamau",
        "aoi": "小林あおい",
        "lidia": "Лідія Бондар",
        "ruth": "רות אלמוג",
        "salma": "سلمى منصور",
        "petter": "harbour_master_1951",
        "twin": "Joaquin Ibarra",
        "seller": "Coin Friend 777",
        "siobhan": "Siobhán Ní Riain",
    }
    return {key: Person(number, name) for number, (key, name) in enumerate(names.items(), 1)}


def _form_circle(village: Village) -> None:
    """Sign a circle whose steward is Maren, with a question of each kind and a request to join."""
    people = village.people
    messages = village.messages
    peer = village.peer
    founder, *others = members = [people[name] for name in ("joaquin", "wanjiru", "aoi", "salma")]
    circle = messages["circle"] = founder.say(type="circle", name="The oven on the common")
    joining = {"type": "circle-member", "circle": circle, "joined": True}
    peer.publish(joining)
    for person in (*others, people["lidia"]):
        person.say(**joining)
    admitted = [peer.feed, *(person.id for person in others)]
    last = founder.say(type="circle", circle=circle, after=circle, add=admitted)
    founder.say(type="circle", circle=circle, after=last, steward=peer.feed)
    for kind, (title, details, answers) in _questions().items():
        messages[kind] = founder.say(
            type="poll",
            circle=circle,
            title=title,
            closesAt=_in_days(5),
            details={"type": kind, **details},
        )
        for person, answer in zip(members, answers, strict=False):
            person.say(type="position", root=messages[kind], details={"type": kind, **answer})
    bring(peer, village.folder / "circle.jsonl", *people.values())


def _questions() -> dict[str, tuple[str, dict[str, Any], list[dict[str, Any]]]]:
    """Return the title, the details and some answers of a question of each kind."""
    first = {"choice": 0}
    second = {"choice": 1}
    dates = {"choices": [_in_days(8), _in_days(9)]}
    slots = {"choices": ["Light the fire", "Sweep up"], "needed": [1, 3]}
    several = [{"choices": [0, 1]}, {"choices": [1]}]
    return {
        "proposal": ("Build a roof over the oven", {}, [first, first, second]),
        "chooseOne": ("Which flour do we order?", {"choices": ["Rye", "Spelt"]}, [second]),
        "meetingTime": ("The first big bake", dates, [*several, {"choices": [], "maybe": [0]}]),
        "pledge": ("Split the winter's wood", {"choices": [3, 5]}, [first, first, second]),
        "signUp": ("Saturday's shifts", slots, several),
        "task": ("Mend the peel", {}, [first, first]),
    }


def _in_days(days: int) -> str:
    return time.strftime("%Y-%m-%dT16:00:00.000Z", time.gmtime(time.time() + days * 86_400))


def _talk(village: Village) -> None:
    people = village.people
    messages = village.messages
    peer = village.peer
    joaquin = people["joaquin"]
    wanjiru = people["wanjiru"]
    aoi = people["aoi"]
    lidia = people["lidia"]
    ruth = people["ruth"]
    salma = people["salma"]
    petter = people["petter"]
    siobhan = people["siobhan"]
    for person in (joaquin, wanjiru, lidia, petter):
        person.follow(peer.feed, *(other for other in (joaquin, wanjiru, aoi) if other != person))
    wanjiru.follow(ruth, siobhan)
    aoi.follow(siobhan)
    joaquin.say(
        type="about",
        about=joaquin.id,
        description="I build ovens out of what other people throw away. *Clay, straw, patience.*",
    )
    wanjiru.say(type="about", about=petter.id, name="Petter from the pier")
    messages["lichen"] = aoi.post(
        3 * DAY_MS,
        "水門の石垣で、地図みたいな地衣類を見つけました。百年で三センチ。急がないのがいいですね。",
        channel="lichen",
    )
    messages["garden"] = lidia.post(
        27 * HOUR_MS,
        "Перший сніг. Накрила троянди мішками з-під кави, тепер пахне на весь сад.\n\n"
        "> Хто має зайву солому, озвіться до неділі.",
    )
    messages["care"] = petter.post(
        20 * HOUR_MS,
        "They kept me two nights and let me go with a new battery. I am home, the cat is offended.",
        contentWarning="hospital, with a good end",
    )
    messages["oil"] = salma.post(
        6 * HOUR_MS,
        "وصل زيت الزيتون الجديد. من عنده زجاجات فارغة فليأتِ بها مساء الخميس، والخبز علينا.",
        channel="bread",
    )
    messages["oven"] = joaquin.post(
        5 * HOUR_MS,
        "# The oven is dry\n\nEleven days under the tarpaulin, and this morning it rang like a"
        " bell when I knocked. First fire on Saturday, a *small* one. Thank you"
        f" [@Wanjirũ]({wanjiru.id}) for the sand, and for telling me to wait. #bread",
        mentions=[{"link": wanjiru.id, "name": "Wanjirũ"}, {"link": "#bread"}],
        channel="bread",
    )
    bring(peer, village.folder / "first.jsonl", *people.values())
    _answer(village)


def _answer(village: Village) -> None:
    people = village.people
    messages = village.messages
    peer = village.peer
    joaquin = people["joaquin"]
    wanjiru = people["wanjiru"]
    petter = people["petter"]
    ruth = people["ruth"]
    seller = people["seller"]
    siobhan = people["siobhan"]
    root = messages["oven"]

    def reply(who: Person, ago_ms: float, text: str, branch: MsgId, **more: Any) -> MsgId:
        return who.post(ago_ms, text, root=root, branch=branch, **more)

    small = reply(
        wanjiru,
        4 * HOUR_MS,
        "A small one, and then a smaller one. If it cracks, it cracks where you can see it.",
        root,
    )
    messages["reply"] = reply(
        petter, 200 * MINUTE_MS, "I have birch, split, two winters old. Who has a cart?", small
    )
    spam = reply(seller, 190 * MINUTE_MS, "Ovens are over. Ask me about coins!!!", root)
    missing = MsgId("%" + "M" * 42 + "A=.sha256")
    lost = reply(siobhan, 170 * MINUTE_MS, "What she said. Also: whose is the tarpaulin?", missing)
    plan = reply(
        joaquin,
        150 * MINUTE_MS,
        "The plan, so that nobody says there was none:\n\n"
        "| when | what | who |\n|---|---|---|\n| 14:00 | first fire | Joaquín |\n"
        "| 16:30 | flat bread, to test | everybody |\n| 19:00 | the real loaves | Maren |\n\n"
        "```\nflour   6 kg      water  3.9 l\nsalt  120 g       leaven 1.2 kg\n```",
        messages["reply"],
    )
    messages["hebrew"] = reply(
        ruth, 40 * MINUTE_MS, "אני מביאה זעתר, ושני ילדים שאוכלים הכול. נתראה בשבת!", plan
    )
    for person in (wanjiru, petter, siobhan, ruth):
        person.like(root, "🔥")
    for person in (petter, ruth):
        person.like(plan, "")
    wanjiru.like(plan, "🍞")
    messages["unknown"] = siobhan.say(
        now_ms() - HOUR_MS, type="campfire", title="First fire", startDateTime={"epoch": 1}
    )
    messages["walk"] = siobhan.post(8 * HOUR_MS, "A walk along the river, for whoever is awake.")
    messages["side"] = siobhan.post(
        30 * MINUTE_MS, "The tarpaulin is mine, by the way.", root=lost, branch=lost, fork=root
    )
    messages["spam"] = spam
    bring(peer, village.folder / "second.jsonl", *people.values())
