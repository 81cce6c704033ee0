"""Messages are read as Python 3.11 reads them.

The expected digests were recorded under Python 3.11, from the functions of its standard library.
Released peers still run on it, so a digest must never be renewed to match a changed reader.
"""

import ast
import random
import re
from collections.abc import Callable, Iterable, Iterator
from hashlib import sha256
from pathlib import Path

import pytest
from statement_log import ANA, BEN, DATES, StatementLog, message_id

import lichen
from lichen.apps.circles import content as polls
from lichen.apps.circles.input import parse_line
from lichen.apps.git.content import is_ref_name
from lichen.apps.git.issues.content import label_of
from lichen.apps.git.stand_ins import parse_stand_ins
from lichen.apps.market.deals.content import parse_terms
from lichen.apps.market.offers.content import parse_offer
from lichen.text import pinned

PINK = "\U0001fa77"
BLUE = "\U0001fa75"
"""Two hearts of Unicode 15."""
SOURCE = Path(lichen.__file__).parent
DECIDING = [
    "apps/**/content.py",
    "apps/**/rules.py",
    "apps/circles/corrections.py",
    "apps/circles/rota.py",
    "apps/circles/slot_names.py",
    "apps/circles/versions.py",
    "apps/gatherings/cancelling.py",
    "apps/git/repos/checks.py",
    "apps/git/stand_ins.py",
    "apps/market/*/view.py",
    "feed/circles.py",
    "feed/group_access.py",
    "feed/moves.py",
    "feed/posters.py",
    "feed/revisions.py",
    "feed/statements.py",
    "feed/threads.py",
    "feed/votes.py",
]
_is_unpinned_name = re.compile(
    r"fromisoformat|strptime|zoneinfo|unicodedata|ipaddress|b64decode|clean_line|match_key"
    r"|casefold|lower|upper|is(alnum|alpha|decimal|digit|lower|numeric|printable|upper)"
).fullmatch
_has_unicode_class = re.compile(r"\\[bBdDwW]|\(\?i").search
ALLOWED = {
    # These only display a text.
    "apps/activity/rules.py": {"casefold": 1, "clean_line": 2},
    "apps/articles/content.py": {"clean_line": 1},
    "apps/gatherings/content.py": {"clean_line": 1},
    "apps/groups/content.py": {"clean_line": 1},
    "apps/market/deals/content.py": {"clean_line": 1},
    "apps/market/offers/content.py": {"clean_line": 1},
    # Titles are only displayed, and labels are masked first.
    "apps/git/issues/content.py": {"clean_line": 3, "lower": 1},
    # The name of a ref is masked first.
    "apps/git/content.py": {"isprintable": 1},
}
"""How often each deciding module uses something that is not pinned."""


def unpinned_uses(node: ast.AST) -> Iterator[str]:
    match node:
        # A guest's name is a pinned line, and Unicode never changes how a character folds.
        case ast.Attribute(ast.Attribute(attr="guest"), "casefold"):
            return
        case ast.Call(ast.Attribute(ast.Name("re"))) if "re.ASCII" in ast.unparse(node):
            return
        case ast.Name(name) | ast.Attribute(attr=name) if _is_unpinned_name(name):
            yield name
        case ast.ImportFrom(str(module)) if _is_unpinned_name(module):
            yield module
        case ast.Constant(str(pattern)) if _has_unicode_class(pattern):
            yield pattern
    for child in ast.iter_child_nodes(node):
        yield from unpinned_uses(child)


def test_modules_that_decide_use_only_pinned_readers() -> None:
    uses_by_file = {}
    for pattern in DECIDING:
        paths = [*SOURCE.glob(pattern)]
        assert paths, pattern
        for path in paths:
            if uses := [*unpinned_uses(ast.parse(path.read_bytes()))]:
                uses_by_file[path.relative_to(SOURCE).as_posix()] = {
                    use: uses.count(use) for use in uses
                }
    assert uses_by_file == ALLOWED, (
        "Use lichen.text.pinned, or say in ALLOWED why the call is harmless."
    )


def digest_of(texts: Iterable[str]) -> str:
    return sha256("".join(texts).encode("utf-8", "surrogatepass")).hexdigest()[:16]


def test_the_characters_of_unicode_14_keep_their_properties() -> None:
    planes = "".join(map(chr, [*range(0x32400), *range(0xE0000, 0xE0200)]))
    masked = pinned.mask_new_characters(planes)
    properties = [
        "".join(filter(str.isprintable, masked)),
        "".join(filter(str.isspace, planes)),
        masked.casefold(),
        masked.lower(),
        *(re.sub(pattern, "", masked) for pattern in (r"\w+", r"\d+")),
    ]
    assert digest_of(properties) == "aeb388946142216e"


def test_exactly_the_unassigned_characters_are_masked() -> None:
    """Recorded: each character, or U+FFFF where ``unicodedata.category`` gave ``Cn``."""
    text = "".join(map(chr, [*range(0x32400), *range(0xE0000, 0xE0200), 0xF0000, 0x10FFFD]))
    assert digest_of([pinned.mask_new_characters(text)]) == "2360fcbd15e7aab5"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("2099-03-03T23:00:00.000Z", "2099-03-03 23:00:00+00:00"),
        ("2099-03-03T24:00:00.000Z", None),
        ("2099-03-03T24", None),
        ("2099-02-30T10:00:00.000Z", None),
        ("2099-03-03", "2099-03-03 00:00:00"),
        ("2031W206 1030-01", "2031-05-17 10:30:00-01:00"),
        ("2031-W20-1030", "2031-05-12 10:30:00"),
        # Python 3.14 refuses these.
        ("2099-03-03T10:30.5Z", "2099-03-03 10:30:00.500000+00:00"),
        ("2099-03-03T10:30:15:25", "2099-03-03 10:30:15.250000"),
        ("2099-03-03T10:30:15.Z", "2099-03-03 10:30:15+00:00"),
        ("2099-03-03T10:30+01:00.5", "2099-03-03 10:30:00+01:00:00.500000"),
    ],
)
def test_times(text: str, expected: str | None) -> None:
    assert str(pinned.parse_datetime(text)) == str(expected)


def test_base64_ends_at_its_padding() -> None:
    assert pinned.decode_base64("QUI=.boxs") == b"AB"
    assert pinned.decode_base64("QQ==QUJD") == b"A"


def damaged_time(chance: random.Random) -> str:
    days = ["2031-05-17", "20310517", "2031-W20-6", "2031W206", "2031-W20", "2031W53"]
    clocks = ["10", "1030", "10:30", "103015", "10:30:15", "24:00:00", "00", "0099"]
    decimals = ["", "", ".000", ",5", ".1234567", ":12", "12", "."]
    clock, offset = (chance.choice(clocks) + chance.choice(decimals) for _ in range(2))
    endings = ["", f"T{clock}", f"T{clock}Z", f"T{clock}+{offset}", f"-{clock}-{offset}"]
    text = chance.choice(days) + chance.choice(endings)
    for _ in range(chance.randrange(3)):
        index = chance.randrange(len(text) + 1)
        stray = chance.choice(["", *"0129:.-+ZW \0é٣\ud800"])
        text = text[:index] + stray + text[index + chance.randrange(2) :]
    return text


def result_of(read: Callable[[str], object], text: str) -> str:
    try:
        return str(read(text))
    except ValueError:
        return str(None)


def damaged_base64(chance: random.Random) -> str:
    return "".join(chance.choices("AQb+/==. ", k=chance.randrange(14)))


@pytest.mark.parametrize(
    ("read", "make_text", "recorded"),
    [
        (pinned.parse_datetime, damaged_time, "a5ba967dff2bfde6"),  # datetime.fromisoformat
        (pinned.parse_date, damaged_time, "f7190b5cb67fe5fe"),  # date.fromisoformat
        (pinned.decode_base64, damaged_base64, "06d1fffb29909ab7"),  # b64decode
    ],
)
def test_damaged_texts_are_read_as_python_3_11_reads_them(
    read: Callable[[str], object], make_text: Callable[[random.Random], str], recorded: str
) -> None:
    chance = random.Random(0)
    results = (f"{result_of(read, make_text(chance))}\n" for _ in range(10_000))
    assert digest_of(results) == recorded


def test_a_date_poll_with_the_hour_24_does_not_exist() -> None:
    log = StatementLog()
    question = log.ask("date", None, DATES).statement.content
    details = question["details"] | {"choices": ["2099-03-03T24:00:00.000Z"]}
    assert polls.parse_poll(log.write(ANA, question | {"details": details})) is None


def test_guests_who_differ_in_a_new_character_count_once() -> None:
    log = StatementLog()
    poll = log.ask("sign-up", None, ["Saturday"], details={"needed": [3]})
    for heart in (PINK, BLUE):
        log.answer(poll, BEN, 0, guest=f"Kim {heart}")
    assert log.tally(poll).count.totals == (1,)


def test_answers_carry_over_to_a_version_that_lacks_a_new_character() -> None:
    log = StatementLog()
    old = log.ask("date", None, DATES[:2], title=f"Party {PINK}")
    log.answer(old, BEN, 0)
    new = log.ask("date", None, DATES, title="Party", replaces=old.key)
    assert log.tally(new).count.totals[0] == 1


def test_an_offer_needs_a_title_that_all_can_print() -> None:
    offer = {"side": "have", "way": "give", "expires": 1}
    assert parse_offer(offer | {"title": PINK}) is None
    assert parse_offer(offer | {"title": f"Hat {PINK}"}) is not None


def test_the_terms_of_a_deal_ignore_new_characters() -> None:
    accept = {"offer": message_id("offer"), "giver": ANA, "taker": BEN, "mode": f"give{PINK}"}
    terms = parse_terms(accept | {"title": "Hat", "salt": f"salt{PINK}"}, BEN)
    assert terms is not None
    assert (terms.mode, terms.salt) == ("give", "salt")
    assert parse_terms(accept | {"title": PINK, "mode": "give"}, BEN) is None


def test_refs_and_labels_have_no_new_characters() -> None:
    assert is_ref_name("refs/heads/\N{SEEDLING}")
    assert not is_ref_name(f"refs/heads/{PINK}")
    # Unicode 16 has added a capital for an old letter.
    assert label_of(f"Bug\ua7cb{PINK}") == "bug"


def test_a_typed_line_is_signed_as_it_will_be_read() -> None:
    assert parse_line(f"Team {PINK}") == "Team"


@pytest.mark.parametrize(("levels", "is_read"), [(800, True), (901, False), (5000, False)])
def test_stand_ins_have_a_fixed_limit_of_nesting(levels: int, is_read: bool) -> None:
    head = f'"key":"{message_id(1)}","author":"{ANA}","sequence":1,"timestamp":1'
    data = f'[{{{head},"content":{{"more":{"[" * levels}{"]" * levels}}}}}]'
    assert (parse_stand_ins([data.encode()]) is not None) == is_read
