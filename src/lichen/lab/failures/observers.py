"""Watched downloads: what observers learn about who reads which file.

People run the real core, follow each other as in ``acceptance.community``, and know the addresses
of those whom they follow. Observers are scripts that pool what reaches them, and get more than real
ones would: the id of every file, even of private messages, every address, and the moment of each
download. People hear of their pubs, and of the follows of the first one, although no feed that
they replicate brings these.

A pair is learnt if a reader wants, offers or requests the file, or answers a question about it
otherwise than for a file that does not exist. For the bound, a forwarded want also counts, as if
it named every reader of its file. Whoever links a file in public has published that pair.

The share of successful downloads shows the price: nobody passes on a third person's file to a
follower whom they do not follow. There are no honest pubs here, which would.

The baseline is an assumption: a tracker lists everybody who downloads a file to anybody who asks,
and all its downloads succeed.
"""

from collections.abc import Collection, Sequence
from functools import partial
from itertools import pairwise
from typing import Final

import orjson
from msgspec.structs import replace

from lichen.feed.content import Contact
from lichen.feed.message import BlobId, FeedId
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import events
from lichen.gossip.effects import Dial, Effect, Send
from lichen.gossip.exchange.replication import BLOCK, FOLLOW
from lichen.lab.acceptance.community import draw_follows
from lichen.lab.acceptance.harness import Figure, percent, populate
from lichen.lab.failures.scenario import Chart, Result, Scenario
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import World
from lichen.wire import events as wire

FILES_SHARE: Final = 0.025
"""Public files per person, and as many private ones: each costs a call on every observer's link."""
READERS: Final = 20
"""Readers of a public file, among those who replicate its author."""
PUBS: Final = 8
"""Observers' pubs that each person hears of: as many as one author can announce."""
DECEIVED_SHARE: Final = 0.01
"""People who follow one further observer; as many join the pub of another."""
SECRETS_SHARE: Final = 0.1
"""People with a private follow; as many have a private block within two hops."""
STEP_S: Final = 40.0
"""The time for each phase: a download from a peer that stalls moves to another within it."""
PRICE: Final = "A peer gives the files of others only to those whom it follows."
TRACKER: Final = "public tracker (model)"
NO_FILE: Final = blob_id_from_bytes(bytes(32))

Pair = tuple[FeedId, BlobId]
Follows = dict[FeedId, set[FeedId]]


class Order(events.Event, frozen=True):
    """Makes an observer claim files on one link, or ask about all files if ``claimed`` is empty."""

    connection: events.ConnectionId
    claimed: Sequence[BlobId] = ()


class Observer:
    """A core that asks for everything, claims everything, and delivers nothing."""

    def __init__(self, files: Sequence[BlobId], notes: Follows, *, wants: bool = True) -> None:
        self.files = [*files, NO_FILE]
        self._notes = notes
        self._wants = dict.fromkeys(self.files if wants else (), -1)
        self.targets: Sequence[LabPeer] = ()
        self.callers: set[FeedId] = set()
        self.forwarded: set[BlobId] = set()
        self.noted: dict[FeedId, list[FeedId]] = {}
        """The feeds in each person's first notes, in their order."""
        self._told: set[Pair] = set()
        self._answers: dict[tuple[FeedId, str], dict[BlobId, object]] = {}
        self._people: dict[int, FeedId] = {}
        self._calls: dict[tuple[int, int], tuple[str, BlobId]] = {}
        self._want_calls: dict[int, int] = {}
        self._out: list[Effect] = []

    def seen(self) -> set[Pair]:
        """Return who has shown that it wants or has which file."""
        return self._told | {
            (person, file)
            for (person, _), answers in self._answers.items()
            for file, answer in answers.items()
            if answer != answers.get(NO_FILE)
        }

    def may_connect(self, peer: FeedId) -> bool:
        """Accept everybody."""
        return True

    def handle(self, event: events.Event, now: float) -> list[Effect]:
        """Handle an event; return the effects to perform."""
        self._out = []
        match event:
            case events.Started():
                return [Dial(target.address, target.id) for target in self.targets]
            case events.Connected(connection=link, peer=person):
                self._people[link] = person
                self._call(link, "blobs.createWants")
                self._call(link, "blobs.changes")
                if event.is_client:
                    self._note(link, self._call(link, "ebt.replicate", {"version": 3}))
                else:
                    self.callers.add(person)
            case Order(link, claimed) if claimed:
                if link in self._want_calls:
                    self._send(link, self._want_calls[link], dict.fromkeys(claimed, 1))
            case Order(link):
                self._call(link, "blobs.has", self.files)
                self._call(link, "blobs.size", self.files)
                self._call(link, "createHistoryStream", {"id": self._people[link]})
                for file in self.files:  # the wrong size makes a held file another error
                    self._call(link, "blobs.get", {"id": file, "size": 0}, file)
            case events.FromPeer(link, wire.CallReceived() as call):
                self._serve(link, call)
            case events.FromPeer(link, received):
                self._record(link, received)
        return self._out

    def _call(
        self, link: events.ConnectionId, name: str, argument: object = None, file: BlobId = NO_FILE
    ) -> int:
        call = len(self._calls) + 1
        method = tuple(name.split("."))
        kind = {"has": "async", "size": "async", "replicate": "duplex"}.get(method[-1], "source")
        self._calls[link, call] = method[-1], file
        args = orjson.dumps([argument])
        self._out.append(Send(link, wire.OpenCall(call, method, args, wire.CallKind(kind))))
        return call

    def _send(self, link: events.ConnectionId, call: int, item: object) -> None:
        items = wire.SendItems(call, wire.BodyType.JSON, (orjson.dumps(item),))
        self._out.append(Send(link, items))

    def _note(self, link: events.ConnectionId, call: int) -> None:
        self._send(link, call, dict.fromkeys(sorted(self._notes[self._people[link]]), 0))

    def _serve(self, link: events.ConnectionId, call: wire.CallReceived) -> None:
        self._calls[link, call.call] = call.name[-1], NO_FILE
        self._told.update((self._people[link], f) for f in self.files if f.encode() in call.args)
        if call.name[-1] == "createWants":
            self._want_calls[link] = call.call
            self._send(link, call.call, self._wants)
        elif call.name[-1] == "replicate":
            self._note(link, call.call)
        elif call.kind is wire.CallKind.ASYNC:
            self._out.append(Send(link, wire.Answer(call.call, wire.BodyType.JSON, b"true")))

    def _record(self, link: events.ConnectionId, event: wire.MuxrpcEvent) -> None:
        person = self._people[link]
        (method, file) = self._calls[link, event.call]
        match method, event:
            case "has" | "size", wire.AnswerReceived(body=body):
                self._answers[person, method] = dict(
                    zip(self.files, orjson.loads(body), strict=True)
                )
            case "get", wire.CallEnded(error=error) if event.call > 0:
                self._answers.setdefault((person, method), {})[file] = error
            case "changes", wire.ItemsReceived(items=items):
                self._told.update((person, BlobId(item.decode())) for item in items)
            case "createWants", wire.ItemsReceived(items=items):
                wants = [want for item in items for want in orjson.loads(item).items()]
                self.forwarded.update(blob for blob, number in wants if number < -1)
                self._told.update((person, blob) for blob, number in wants if number >= -1)
            case "replicate", wire.ItemsReceived(items=items) if person not in self.noted:
                notes = orjson.loads(items[0])
                self.noted[person] = [feed for feed, note in notes.items() if note >= 0]


def _near(follows: Follows, person: FeedId, without: Collection[FeedId] = ()) -> set[FeedId]:
    """Return the feeds within two hops by the public follows."""
    friends = follows[person].difference(without)
    return friends.union([person], *(follows[friend] for friend in friends))


def _through_mutual(follows: Follows, person: FeedId) -> set[FeedId]:
    return _near(
        follows, person, [target for target in follows[person] if person not in follows[target]]
    )


def guess(follows: Follows, person: FeedId, noted: Sequence[FeedId]) -> dict[FeedId, int]:
    """Return the private follows and blocks that a person's notes suggest.

    Notes list the own feed, then the followed ones and then the others, each in order of id.
    """
    end = next((at for at, (a, b) in enumerate(pairwise(noted[1:]), 2) if a > b), len(noted))
    missing = _near(follows, person).difference(noted)
    blocked = missing & (follows[person] | _near(follows, person, without=missing))
    followed = set(noted[1:end]) - follows[person]
    return dict.fromkeys(followed, FOLLOW) | dict.fromkeys(blocked, BLOCK)


def _given(core: Observer, _peer: LabPeer) -> Observer:
    return core


def _add_contacts(peer: LabPeer, *contacts: Contact) -> None:
    peer.world.dispatch(peer, events.Ingested(None, 0, (), contacts=contacts))


def _publish(world: World, people: Sequence[LabPeer]) -> list[Pair]:
    """Publish the files; return who is to read which."""
    rng = world.rng
    reads = list[Pair]()
    count = max(3, round(FILES_SHARE * len(people)))
    for number in range(2 * count):
        author = rng.pick(people)
        file = author.blobs.add(b"file %d" % number)
        readers = [person for person in people if person is not author and person.wants(author.id)]
        readers = rng.sample(readers, min(len(readers), READERS if number < count else 1))
        linkers = [author]
        naming_event = events.BlobsNamed((), {file: (author.id, readers[0].id)})
        if number < count:  # one reader links the file too, without having opened it
            linkers = [author, readers.pop()]
            naming_event = events.BlobsNamed((file,), {})
        for linker in linkers:
            linker.publish()
            world.dispatch(linker, naming_event)
        world.dispatch(author, events.BlobPushed(file))
        reads += [(reader.id, file) for reader in readers]
    return reads


def _order(person: LabPeer, *claimed: BlobId) -> None:
    for end in person.ends.values():
        if isinstance(end.other.owner.core, Observer) and end.other.is_open:
            person.world.dispatch(end.other.owner, Order(end.other.connection, claimed))


def _read(reader: LabPeer, file: BlobId) -> None:
    reader.world.dispatch(reader, events.BlobWanted(file))
    _order(reader, file)


def _start(seed: int, size: int) -> tuple[World, Follows, dict[FeedId, dict[FeedId, int]]]:
    """Return a started community, its public follows, and the private contacts in it."""
    drawn = {number: targets - {size} for number, targets in draw_follows(seed, size).items()}
    world = populate(seed, drawn, [None] * size)
    people = world.peers
    rng = world.rng
    follows = {person.id: {people[other].id for other in drawn[person.number]} for person in people}
    secrets = {}
    for person in people:
        person.offer(*(people[other] for other in sorted(drawn[person.number])))
    for index, person in enumerate(rng.sample(people, 2 * round(SECRETS_SHARE * size))):
        value = BLOCK if index % 2 else FOLLOW
        among = _near(follows, person.id) if index % 2 else set(follows) - follows[person.id]
        secrets[person.id] = {rng.pick(sorted(among - {person.id})): value}
    for person in people:
        person.start()
        for target, value in secrets.get(person.id, {}).items():
            _add_contacts(person, Contact(person.id, target, value, 1, is_private=True))
    return world, follows, secrets


def _beside_tracker(figure: Figure, value: float) -> Figure:
    return replace(figure, rivals={TRACKER: value}, assumed=(TRACKER,))


def measure(seed: int, size: int) -> Result:
    """Let as many observers as people watch them read, and two more that some people trust."""
    world, follows, secrets = _start(seed, size)
    people = world.peers[:]
    rng = world.rng
    world.run(5.0)
    reads = _publish(world, people)
    authors = {file: person.id for person in people for file in person.blobs.held}
    files = list(authors)
    everybody = set(follows)
    near = {person: _near(follows, person) for person in follows}
    # Notes for all feeds get the same answer every time, so only the first observer sends them.
    cores = [Observer(files, dict.fromkeys(follows, everybody))]
    cores += [Observer(files, near) for _ in range(size - 1)]
    # A trusted one learns more if it wants nothing: people would fetch every file for it.
    cores += [Observer(files, near, wants=False) for _ in range(2)]
    peers = [
        LabPeer(world, size + at, make_core=partial(_given, core)) for at, core in enumerate(cores)
    ]
    counts = [*(count for count in (1, 10, 100) if count < size), size]
    for first, end in pairwise([0, *counts]):  # each further group dials everybody between them
        for at in range(first, end):
            cores[at].targets = people[at - first :: end - first]
    followed, pub = peers[size:]
    deceived = rng.sample(people, 2 * max(1, round(DECEIVED_SHARE * size)))
    cores[size].targets = deceived[::2]
    for peer in peers:
        world.admit(peer)
    for person in people:
        person.offer(*rng.sample(peers[:size], PUBS))
        _add_contacts(person, Contact(peers[0].id, person.id, FOLLOW, 1))
    for person in deceived[::2]:
        person.follow(followed)
    for person in deceived[1::2]:
        world.connect(person, pub)
    world.run(STEP_S)
    for reader, file in reads:
        world.after(rng.within(0.0, STEP_S), _read, world.by_id[reader], file)
    world.run(3 * STEP_S)
    got = {(reader, file): file in world.by_id[reader].blobs.held for reader, file in reads}
    mutual = [pair for pair in reads if authors[pair[1]] in _through_mutual(follows, pair[0])]
    hints = 100 * len(cores[-2].forwarded | cores[-1].forwarded) / len(files)
    for person in people:
        _order(person)
    world.run(3.1 * STEP_S)

    def learnt(observers: Sequence[Observer], *, with_hints: bool = False) -> int:
        seen = set[Pair]().union(*(observer.seen() for observer in observers))
        hinted = {file for observer in observers for file in observer.forwarded if with_hints}
        return sum(pair in seen or pair[1] in hinted for pair in reads)

    def exposed(observer: Observer, readers: Sequence[LabPeer]) -> list[bool]:
        seen = observer.seen()
        return [pair in seen for pair in reads if world.by_id[pair[0]] in readers]

    def inferred(value: int) -> float:
        noted = cores[0].noted
        right = [
            guess(follows, person, noted[person]) == secret
            for person, secret in secrets.items()
            if value in secret.values() and person not in {peer.id for peer in deceived}
        ]
        return percent(right)

    bars = {f"{count:,} unfollowed": learnt(cores[:count], with_hints=True) for count in counts}
    unknown, friend, joined = bars[f"{size:,} unfollowed"], *(learnt([c]) for c in cores[size:])
    bars |= {"1 followed by 1 %": friend, "1 pub joined by 1 %": joined}
    callers = (
        100 * len(set[FeedId]().union(*(observer.callers for observer in cores[:size]))) / size
    )
    trusting = percent(exposed(cores[-2], deceived[::2]) + exposed(cores[-1], deceived[1::2]))
    succeeding = percent(got.values())
    pairs = [
        Figure("pairs learnt by observers whom nobody follows", "", unknown, at_most=0),
        Figure("pairs learnt by an observer whom 1 % follow", "", friend),
        Figure("pairs learnt by a pub that 1 % joined", "", joined),
    ]
    shares = [
        Figure("of the pairs of those who trust them, learnt", "%", trusting),
        Figure("downloads that succeed", "%", succeeding, at_least=95.0, reason=PRICE),
    ]
    figures = [
        *(_beside_tracker(figure, len(reads)) for figure in pairs),
        *(_beside_tracker(figure, 100.0) for figure in shares),
        Figure("the same, through a mutual follow", "%", percent([got[p] for p in mutual])),
        Figure("files that those two see wanted by somebody unnamed", "%", hints),
        Figure("people whose id and address announced pubs learn", "%", callers),
        Figure("private follows inferred from notes", "%", inferred(FOLLOW)),
        Figure("private blocks within two hops inferred from notes", "%", inferred(BLOCK)),
    ]
    chart = Chart(
        "observers",
        "pairs of reader and file learnt",
        [*bars],
        {"Lichen": [*bars.values()], TRACKER: [len(reads)] * len(bars)},
        assumed=(TRACKER,),
    )
    return Result(figures, chart)


SCENARIO: Final = Scenario(
    "Watched downloads",
    measure,
    1_000,
    30,
    terms={
        "pairs learnt": "downloads seen",
        "pairs of reader and file learnt": "downloads seen, with reader and file",
        "of the pairs of those who trust them, learnt": (
            "downloads seen of those who follow that observer or joined that pub"
        ),
        "files that those two see wanted by somebody unnamed": (
            "files that this observer and pub see requested, but not by whom"
        ),
        "announced pubs": "the observers' pubs",
        "from notes": "from the feeds that a peer asks for",
        "unfollowed": "whom nobody follows",
        "public tracker (model)": "public tracker",
    },
)
