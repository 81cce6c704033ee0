"""Abuse: one person in a hundred writes to one target, each from a hundred accounts.

Every person runs the real core, in the community of ``acceptance.community``. The accounts are
scripts (``accounts``). An abuser's peer and his main account follow all his accounts. Three abusers
have a way in. A friend of the target follows the main account of the first. Another friend follows
all accounts of the second, as a pub would, or somebody who follows back. The target itself follows
the main account of the third, which brings his other accounts within two hops. The rest is outside.

All accounts dial the target, push their own feed and another one, and claim to have more of its
friends' feeds than anybody. Meanwhile a friend mentions the target. The target's log is then sorted
by the apps' rules; only the merging of a person's public and private requests into one row is
repeated here. Files are counted as the core asks for them: the target opens no page. The baseline
is an assumption: an open network without any filter, which stores all these messages and files,
treats everybody as known, gives each item a row, and shows a newcomer's post to everybody.

Replies to the target's public posts are not requests. Two further waves, of the accounts inside,
show what replies achieve before and after the target blocks the three main accounts. ``newcomers``
measures what the limit of two hops costs an honest person.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from itertools import chain
from math import inf
from statistics import median
from typing import Final, NamedTuple

import orjson
from msgspec.structs import replace

from lichen.apps.activity import rules
from lichen.apps.activity.events import Event, EventIndex
from lichen.feed.boxes.opener import Opener
from lichen.feed.message import ChainedMessage, FeedId, MsgId, RawMessage
from lichen.gossip.calls.blob_downloads import BLOBS_GET
from lichen.gossip.exchange.replication import BLOCK, FOLLOW
from lichen.lab.acceptance.community import draw_follows, settle
from lichen.lab.acceptance.harness import Figure, time_until
from lichen.lab.failures import newcomers
from lichen.lab.failures.accounts import STAY_S, Account
from lichen.lab.failures.scenario import Chart, Result, Scenario
from lichen.lab.world.links import End
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import Watcher
from lichen.people.known import known_people
from lichen.people.mutes import Choices, Mute
from lichen.people.network import SocialNetwork
from lichen.sdk import private_senders
from lichen.wire.events import Command, OpenCall

ABUSERS_MIN: Final = 4
"""The fewest abusers, for a small world: the three with a way in, and one outside."""
DIAL_S: Final = 0.1
"""The time between the dials of two accounts."""
FRIEND_S_MAX: Final = 60.0
"""The time in which a friend's message must arrive during the attack, as in a hijack."""
COMMUNITY_SHARE: Final = 0.15
"""The newcomers' community has 150 people at the full size."""
READERS_MIN: Final = 15
FEW_READERS: Final = (
    "only the introducer and its followers fetch a newcomer; a third hop would admit the abusers"
)
NO_ROW: Final = "below 1, the messages of some accounts had not reached the target at all"
OPEN: Final = "open network"


class _Attack(Watcher):
    """A settled community with abusers. Counts the files that the target asks each peer for."""

    def __init__(self, seed: int, size: int) -> None:
        self.world = world = settle(seed, size, None)
        follows = draw_follows(seed, size)
        people = world.peers
        rng = world.rng
        self.target = target = rng.pick(people)
        near = sorted(follows[target.number] - {size})
        self.friend, careless, follows_back = (people[number] for number in rng.sample(near, 3))
        within = {target.number, *near}.union(*(follows[number] for number in near))
        far = [person for person in people if person.number not in within]
        count = min(100, size // 10)
        self._gangs = {
            abuser: [Account(target, size + 1 + index * count + offset) for offset in range(count)]
            for index, abuser in enumerate(rng.sample(far, max(ABUSERS_MIN, size // 100)))
        }
        for abuser, gang in self._gangs.items():
            abuser.follow(*gang)
            gang[0].follow(*gang[1:])
        first, second, third, *others = self._gangs.values()
        careless.follow(first[0])
        follows_back.follow(*second)
        target.follow(third[0])
        self.intruders = (first[0], second[0], third[0])
        self.followed = third[0]
        self.inside = [first[0], *second, *third[1:]]
        self.outside = [*first[1:], *chain(*others)]
        self.downloads = Counter[FeedId]()
        self._claimed = [people[number].id for number in near]
        world.watcher = self

    def delivered(self, end: End, command: Command) -> None:
        """Count requests for files."""
        if type(command) is OpenCall and command.name == BLOBS_GET:
            self.downloads[end.peer] += end.other.owner is self.target

    def wave(self, accounts: Sequence[Account], write: Callable[[Account], None]) -> float:
        """Let accounts write and push; return how long a friend's mention takes meanwhile."""
        world = self.world
        target = self.target
        friend = self.friend
        for account in accounts:
            write(account)
        for abuser, gang in self._gangs.items():
            texts = (
                data
                for account in gang
                for data in account.log.feeds[account.id][abuser.has(account) :]
            )
            batch = [raw for raw in map(world.feed_format.parse, texts) if type(raw) is RawMessage]
            world.dispatch(abuser, abuser.log.ingest(None, batch))
        began = world.now
        lasts_s = len(accounts) * DIAL_S
        for index, account in enumerate(world.rng.sample(accounts, len(accounts))):
            world.after(
                index * DIAL_S, account.push, (account, world.rng.pick(accounts)), self._claimed
            )
        world.run(began + lasts_s / 4)
        sequence = friend.publish({"type": "post", "text": "Hi", "mentions": [{"link": target.id}]})
        took_s = time_until(world, lambda: target.has(friend) == sequence, 10 * FRIEND_S_MAX)
        world.run(max(world.now, began + lasts_s + 3 * STAY_S))
        return took_s


def _messages(holder: LabPeer, authors: Iterable[LabPeer]) -> list[ChainedMessage]:
    """Return the messages of some authors in a log."""
    texts = (data for author in authors for data in holder.log.feeds.get(author.id, ()))
    chained = map(holder.world.feed_format.chain_text, texts)
    return [message for message in chained if isinstance(message, ChainedMessage)]


class _Sorted(NamedTuple):
    """How many items notify the target, and what it has under Requests."""

    notifying: int
    request_rows: int
    request_items: int


def _sort(
    target: LabPeer,
    messages: Iterable[ChainedMessage],
    *,
    also_known: Iterable[FeedId] = (),
    muted: Sequence[MsgId] = (),
) -> _Sorted:
    """Sort messages as the target's apps do."""
    edges = target.node.graph.edges(target.id)
    follows, blocks = (
        frozenset(f for f in edges if edges[f] == relation) for relation in (FOLLOW, BLOCK)
    )
    choices = Choices(threads=dict.fromkeys(muted, Mute()))
    network = SocialNetwork(target.id, follows, blocks, choices)
    known = known_people(network, also_known)
    own = {message.key: orjson.loads(message.content) for message in _messages(target, [target])}
    records = {key for key in own if rules.is_record(own[key])}
    interests = rules.Interests(target.id, {key: key for key in own}, {}, {}, {}, records)
    opener = Opener(target.identity)
    index = EventIndex()
    events = []
    writers = []
    for number, message in enumerate(messages, 1):
        content = orjson.loads(message.content)
        if opener.open(message.content, message.author, message.previous):
            writers.append(message.author)
        elif isinstance(content, dict):
            concern = rules.concern_of(message.key, content, 0, interests)
            if concern and not network.cause_of(message.author, content, concern.thread):
                is_request = rules.is_request(message.author, concern, known)
                events.append(Event(number, message.author, 0, concern, is_request=is_request))
    index.add(events)
    listed = index.snapshot()
    asking = [writer for writer in writers if private_senders.is_unasked(writer, known)]
    notifying = sum(map(len, listed.activity.values())) + len(writers) - len(asking)
    requests = len(asking) + sum(event.is_request for event in events)
    return _Sorted(notifying, len({*asking, *listed.senders}), requests)


def _beside_open(figure: Figure, value: float) -> Figure:
    return replace(figure, rivals={OPEN: value}, assumed=(OPEN,))


def attack(seed: int, size: int) -> Result:
    """Measure what reaches a target that does nothing, and then what replies achieve."""
    run = _Attack(seed, size)
    target = run.target
    inside = run.inside
    outside = run.outside
    target.publish()
    root = _messages(target, [target])[-1].key

    def notifying(authors: Iterable[LabPeer], *muted: MsgId) -> int:
        return _sort(target, _messages(target, authors), muted=muted).notifying

    def in_open(authors: Iterable[LabPeer]) -> int:
        return sum(
            _sort(target, _messages(author, [author]), also_known=[author.id]).notifying
            for author in authors
        )

    strangers = [*inside, *outside]
    took_s = run.wave([*strangers, run.followed], Account.harass)
    friend_s = took_s if notifying([run.friend]) else inf
    stored = [sum(map(target.has, group)) for group in (outside, inside)]
    written = [sum(account.has(account) for account in group) for group in (outside, inside)]
    notified, rows, requests = _sort(target, _messages(target, inside))
    open_inside = in_open(inside)
    open_outside = in_open(outside)
    files = sum(run.downloads[account.id] for account in strangers)
    followed = notifying([run.followed])
    ours = [*stored, rows + notified, notifying(strangers), files]
    baseline = [*written, open_inside, open_inside + open_outside, len(strangers)]

    run.wave(inside, lambda account: account.reply(root))
    replies, muted = (notifying(strangers, *muted_roots) - ours[3] for muted_roots in ((), (root,)))
    everybody = [*strangers, run.followed]
    ours.append(notifying(everybody))
    baseline.append(in_open(everybody))
    for intruder in run.intruders:
        target.block(intruder)
    before = notifying(strangers)
    run.wave(inside, lambda account: account.reply(root))
    blocked = notifying(strangers) - before

    each_row = ours[2] / len(inside)
    each_item = (requests + notified) / len(inside)
    each_open = open_inside / len(inside)
    compared = [
        (Figure("messages stored from outside two hops", "", ours[0], at_most=0), baseline[0]),
        (Figure("messages stored from inside two hops", "", ours[1]), baseline[1]),
        (Figure("rows for each account inside", "", each_row, 1, 1, reason=NO_ROW), each_open),
        (Figure("items in those rows, for each account", "", each_item), each_open),
        (Figure("items of accounts that notify", "", ours[3], at_most=0), baseline[3]),
        (Figure("the same with replies and a followed abuser", "", ours[5]), baseline[5]),
        (Figure("files of accounts that are fetched", "", ours[4], at_most=0), baseline[4]),
    ]
    figures = [
        *(_beside_open(figure, value) for figure, value in compared),
        Figure("a friend's mention arrives meanwhile", "s", friend_s, at_most=FRIEND_S_MAX),
        Figure("items that notify, of an abuser whom the target follows", "", followed),
        Figure("replies to the target's own post that notify", "", replies),
        Figure("the same with that thread muted", "", muted),
        Figure("the same after blocking three main accounts", "", blocked),
    ]
    names = [
        "stored, outside",
        "stored, inside",
        "rows, inside",
        "notifying, no replies",
        "files fetched",
        "notifying, with replies\nand a followed abuser",
    ]
    series: dict[str, Sequence[float]] = {"Lichen": ours, OPEN: baseline}
    chart = Chart("what reaches the target", "count", names, series, True, assumed=(OPEN,))
    return Result(figures, chart)


def measure(seed: int, size: int) -> Result:
    """Run the attack, and the week of the newcomers."""
    attacked = attack(seed, size)
    people = round(size * COMMUNITY_SHARE)
    introduced_once, introduced_twice = newcomers.readers(seed, people)
    figures = [
        Figure(f"newcomer's readers, {name}", "", count, at_least=READERS_MIN, reason=FEW_READERS)
        for name, count in (
            ("median introducer", median(introduced_once)),
            ("worst introducer", min(introduced_once)),
        )
    ]
    figures.append(
        Figure("newcomer's readers, median with two introductions", "", median(introduced_twice))
    )
    figures = [_beside_open(figure, people) for figure in figures]
    return Result([*attacked.figures, *figures], attacked.chart)


SCENARIO: Final = Scenario(
    "Abuse by strangers",
    measure,
    size=1_000,
    small_size=70,
    # The small community has ten people, fewer than the readers that a newcomer should have.
    full_size_only=(
        "newcomer's readers, median introducer",
        "newcomer's readers, worst introducer",
    ),
    terms={
        "stored, outside": "messages stored from strangers",
        "stored, inside": "messages stored from friends of friends",
        "rows, inside": "rows under Requests from friends of friends",
        "notifying, no replies": "notifications, except replies",
        "notifying": "notifications",
        "outside two hops": "abusers who are strangers",
        "inside two hops": "abusers among friends of friends",
        "rows for each account inside": "rows under Requests for each such account",
        "items of accounts that notify": "notifications from abusers, except replies",
        "files of accounts that are fetched": "files fetched from abusers who are not followed",
        "items that notify, of": "notifications from",
        "median introducer": "median with one introduction",
        "worst introducer": "fewest with one introduction",
    },
)
