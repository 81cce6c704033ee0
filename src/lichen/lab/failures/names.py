"""A squatter takes the most common names, and people go on typing the names of their contacts.

Real code: the views of names and contacts, folded in memory from what a viewer's two hops hold, and
the lookups of ``people`` behind mentions, commands and pickers. Models: the names, the follow graph
of ``community``, what people type, and the baseline, a registry in which a name belongs to whoever
asked first. No peer runs, so a lookup has nothing but the viewer's own tables.

Careless people follow every account of the squatter, which puts all of them two hops from the
viewers. Viewers follow a careless person but no such account, and have given nobody a name. What
happens to the careless themselves is counted apart.

The registry's shares are computed from the same typed names, which is hard on it: its users would
learn each other's registered names. Three of its values are assumptions: it gives no name twice,
so it tells everybody apart and never asks who is meant, and each lookup needs the network.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from types import SimpleNamespace
from typing import Final, cast

import apsw

from lichen.feed.canonical import JsonValue
from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId, MsgId
from lichen.lab.acceptance.community import draw_follows
from lichen.lab.acceptance.harness import Figure, percent
from lichen.lab.failures.scenario import Chart, Result, Scenario
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.rng import Rng
from lichen.people.abouts import encode_follow, encode_name
from lichen.people.faces import faces
from lichen.people.mentions import resolve
from lichen.people.records import Records
from lichen.people.suggestions import people_called, people_named
from lichen.people.view import NamesView
from lichen.store.views import FoldRow
from lichen.store.views.base import ContactsView

NAMES: Final = [
    "".join(parts) for parts in product("BDKLM", "aeou", "dlnst", ("a", "o", "en", "ek"))
]
COMMONNESS: Final = [name for rank, name in enumerate(NAMES) for _ in range(1_000 // (rank + 10))]
"""Each name as often as it is given: 3 % have the first, and the first ten cover a fifth."""
# The shares of people who add a surname, have an accent that others omit, or change their name.
FULL = 0.3
ACCENTED = 0.1
RENAMED = 0.05
CARELESS: Final = 0.05
"""The share of people who follow back whoever follows them."""
PEOPLE_PER_NAME_TAKEN: Final = 10
"""With 1,000 people the squatter takes 100 names, which two thirds of them have."""
CROWD: Final = 40
"""Accounts of one name: more than any list of candidates shows."""
PEOPLE_PER_VIEWER: Final = 8
FAR_PEOPLE: Final = 3
"""People two hops away whose names each viewer types, in the same ways as those of contacts."""
NEXT_WORD: Final = "thanks"
"""Follows the name in every other mention. The squatter has guessed it."""
WAYS: Final = ("as shown", "before a word", "first name only", "without accent", "former name")
REGISTRY: Final = "first come, first served"

Said = list[tuple[FeedId, dict[str, JsonValue]]]


def _variants(rank: int) -> list[str]:
    """Return the names of the squatter's accounts for one common name.

    Two accounts that match a typed name make it ambiguous, so most names get only one of those.
    Every fifth gets a crowd, to push its bearers out of lists.
    """
    name = NAMES[rank]
    same = [name, name.upper(), f"{name[:2]}\u200b{name[2:]}"][rank % 3]
    cyrillic = name.translate(str.maketrans("aeoBKM", "\u0430\u0435\u043e\u0412\u041a\u041c"))
    alike = [name[:2] + sign + name[2:] for sign in ("\u3164", "\u0300", " ")]
    return [*[same] * (CROWD if rank % 5 == 1 else 1), cyrillic, *alike, f"{name} {NEXT_WORD}"]


def _draw_names(rng: Rng) -> dict[str, str]:
    """Return what others type for one person, by the entry of ``WAYS``."""
    name = rng.pick(COMMONNESS)
    chance = rng.random()
    if chance < FULL:
        other = {"as shown": f"{name} {rng.pick(NAMES)}son", "first name only": name}
    elif chance < FULL + ACCENTED:
        other = {"as shown": f"{name[:2]}\u0301{name[2:]}", "without accent": name}
    elif chance < FULL + ACCENTED + RENAMED:
        other = {"as shown": f"{rng.pick(NAMES)}ine", "former name": name}
    else:
        other = {"as shown": name}
    return {**other, "before a word": f"{other['as shown']} {NEXT_WORD}"}


class _Town:
    """The people, the squatter's accounts, and what all of them have published."""

    def __init__(self, seed: int, size: int) -> None:
        rng = Rng(seed, "names")
        taken = [
            variant for rank in range(size // PEOPLE_PER_NAME_TAKEN) for variant in _variants(rank)
        ]
        ids = [lab_identity(number).id for number in range(size + len(taken))]
        rng.shuffle(ids)
        self.feeds = {feed_mark(feed): feed for feed in ids}
        self.squatted = dict(zip(ids[size:], taken, strict=True))
        self.typed = {feed: _draw_names(rng) for feed in ids[:size]}
        self.follows = {
            ids[number]: [ids[target] for target in sorted(targets - {size})]
            for number, targets in draw_follows(seed, size).items()
        }
        self.careless = set(rng.sample(ids[:size], round(CARELESS * size)))
        near = [f for f in rng.sample(ids[:size], size) if self.careless & {*self.follows[f]}]
        self.viewers = [f for f in near if f not in self.careless][: size // PEOPLE_PER_VIEWER]
        self.registered = set(NAMES[: size // PEOPLE_PER_NAME_TAKEN])
        """The names that the squatter owns in the registry."""
        self.owners: dict[str, FeedId] = {}
        """Who owns each other name: the first to ask for it, of all who are called so."""
        for feed, typed in self.typed.items():
            for name in set(typed.values()) - self.registered:
                self.owners.setdefault(name, feed)
        # Each account names itself, is named and followed by ten others, and misnames ten people.
        self.attack: Said = []
        for feed, name in self.squatted.items():
            self.attack.append((feed, encode_name(feed, name)))
            for other in rng.sample(ids[size:], 10):
                self.attack += [(other, encode_name(feed, name)), (other, encode_follow(feed))]
            self.attack += [
                (feed, encode_name(person, name)) for person in rng.sample(ids[:size], 10)
            ]

    def two_hops(self, viewer: FeedId) -> list[FeedId]:
        """Return the honest people whom only the viewer's contacts follow."""
        far = {target for feed in self.follows[viewer] for target in self.follows[feed]}
        return sorted(far - {viewer, *self.follows[viewer]})

    def held_by(self, viewer: FeedId) -> Said:
        """Return the messages of honest people within two hops."""
        messages: Said = []
        for feed in (viewer, *self.follows[viewer], *self.two_hops(viewer)):
            names = filter(None, map(self.typed[feed].get, ("former name", "as shown")))
            targets = [*self.follows[feed], *(self.squatted if feed in self.careless else ())]
            messages += [(feed, encode_name(feed, name)) for name in names]
            messages += [(feed, encode_follow(target)) for target in targets]
        return messages


class _Tables:
    """As much of a store as ``people`` reads."""

    def __init__(self, feeds: Mapping[int, FeedId]) -> None:
        self.db = apsw.Connection(":memory:")
        self.db.execute(NamesView.schema + ContactsView.schema)
        self.log = SimpleNamespace(feed_of=feeds.get)
        self.views = SimpleNamespace(read=lambda *query: self.db.execute(*query).fetchall())

    def own(self) -> None:
        """Have no owner, so that the viewer's follows are read from the tables."""

    def fold(self, messages: Said) -> None:
        """Add messages to both views."""
        rows = [
            FoldRow(number, MsgId(""), feed, number, 0, 0, content, str(content["type"]))
            for number, (feed, content) in enumerate(messages, start=1)
        ]
        NamesView().fold(self.db, rows)
        ContactsView().fold(self.db, rows)


def _outcomes(town: _Town, store: Records, viewer: FeedId) -> Iterator[tuple[str, bool]]:
    """Yield an outcome's key and whether it occurred, for each name typed or read by a viewer."""
    contacts = town.follows[viewer]
    squatted = town.squatted
    seen = faces(store, viewer, contacts)
    bearers = Counter(town.typed[feed]["as shown"] for feed in contacts)
    for feed in contacts:
        for spelling, name in town.typed[feed].items():
            mention = next(iter(resolve(store, viewer, f"@{name}").named), None)
            meant = mention.feed if mention else None
            bare = name.removesuffix(f" {NEXT_WORD}")
            is_lost = bare in town.registered
            for key in ("mention", spelling):
                yield from ((key, meant in squatted), (f"registry {key}", is_lost))
            yield from (("right", meant == feed), ("registry right", town.owners.get(bare) == feed))
            yield "asked", bool(mention and mention.is_open)
            if spelling == "before a word":
                continue
            matches = people_named(store, viewer, name)
            yield "command", len(matches) == 1 and matches[0].feed in squatted
            yield (
                "first",
                any(candidate in squatted for candidate in people_called(store, viewer, name)[:1]),
            )
            yield from (("registry command", is_lost), ("registry first", is_lost))
            if spelling == "as shown":
                is_listed = bool(mention and feed in {candidate.feed for candidate in mention.fits})
                yield "network", not is_listed
                if bearers[name] > 1:
                    yield "apart", is_listed and meant is None and seen[feed].has_namesake
    for feed in town.two_hops(viewer)[:FAR_PEOPLE]:
        for name in town.typed[feed].values():
            bare = name.removesuffix(f" {NEXT_WORD}")
            resolved_text = resolve(store, viewer, f"@{name}")
            yield "far", any(far_mention.feed in squatted for far_mention in resolved_text.named)
            first = people_called(store, viewer, bare)[:1]
            yield "far first", any(candidate in squatted for candidate in first)
            for key in ("registry far", "registry far first"):
                yield key, bare in town.registered


def measure(seed: int, size: int) -> Result:
    """Let each viewer type the names of all contacts, and of some people two hops away."""
    town = _Town(seed, size)
    outcomes = defaultdict[str, list[bool]](list)
    tables = _Tables(town.feeds)
    tables.fold(town.attack)
    for viewer in (*town.viewers, *sorted(town.careless)):
        tables.db.execute("BEGIN")
        tables.fold(town.held_by(viewer))
        for key, happens in _outcomes(town, cast("Records", tables), viewer):
            outcomes[f"{key}, careless" if viewer in town.careless else key].append(happens)
        tables.db.execute("ROLLBACK")
    tables.db.close()

    def computed(name: str, key: str, at_most: float | None = None) -> Figure:
        rivals = {REGISTRY: percent(outcomes[f"registry {key}"])}
        return Figure(name, "%", percent(outcomes[key]), at_most, rivals=rivals)

    def assumed(
        name: str,
        key: str,
        rival: float,
        at_most: float | None = None,
        at_least: float | None = None,
    ) -> Figure:
        ours = percent(outcomes[key])
        return Figure(name, "%", ours, at_most, at_least, {REGISTRY: rival}, assumed=(REGISTRY,))

    figures = [
        computed("mentions of a contact that go to the squatter", "mention", at_most=0),
        computed("commands for a contact that go to the squatter", "command", at_most=0),
        computed("mentions of a contact that go to that contact", "right"),
        assumed("contacts of one name who are told apart", "apart", 100, at_least=100),
        assumed("names of contacts that need the network", "network", 100, at_most=0),
        computed("contacts: the squatter is suggested first", "first"),
        assumed("contacts: the writer is asked who is meant", "asked", 0),
        computed("the squatter's followers: mentions that go to it", "mention, careless"),
        computed("two hops away: mentions that go to the squatter", "far"),
        computed("two hops away: the squatter is suggested first", "far first"),
    ]
    bars = {f"a contact, {spelling}": spelling for spelling in WAYS} | {
        "a contact, by the squatter's followers": "mention, careless",
        "somebody two hops away": "far",
    }
    series: dict[str, Sequence[float]] = {
        "Lichen": [percent(outcomes[key]) for key in bars.values()],
        REGISTRY: [percent(outcomes[f"registry {key}"]) for key in bars.values()],
    }
    chart = Chart("who is mentioned, and how", "goes to the squatter (%)", list(bars), series)
    return Result(figures, chart)


SCENARIO: Final = Scenario(
    "Name registries",
    measure,
    size=1_000,
    small_size=60,
    terms={
        "contacts: the squatter is suggested first": (
            "searches for a contact that list the squatter first"
        ),
        "contacts: the writer is asked who is meant": "mentions of a contact that ask who is meant",
        "the squatter's followers: mentions that go to it": (
            "mentions by the squatter's followers that go to the squatter"
        ),
        "two hops away: mentions": "mentions of a friend's friend",
        "two hops away: the squatter is suggested first": (
            "searches for a friend's friend that list the squatter first"
        ),
        "as shown": "by the displayed name",
        "before a word": "with more text after the name",
    },
)
