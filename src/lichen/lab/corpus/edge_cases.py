"""Edge cases: valid contents that break careless JSON code.

Each generator returns the JSON text of a content. Lone surrogates and members called ``__proto__``
are valid but omitted, because ssb-db2 cannot store them unchanged. So is null in a list, which
permanently breaks the link index of ssb-db.
"""

# ruff: noqa: SIM905 (numbers and keys read best as a line)

from collections.abc import Callable
from typing import Final

from lichen.lab.corpus.rng import CorpusRng

FLOATS: Final = (
    "0.1 1e-7 0.000001 123456.789 1.7976931348623157e308 5e-324 2.2250738585072014e-308 -0.5 "
    "1e21 1e20 123e-20 -0 1.0 100 1E2 0.30000000000000004 3.141592653589793 1e-6"
).split()
INTEGERS: Final = (
    "9007199254740991 9007199254740992 9007199254740993 -9007199254740993 2147483647 2147483648 "
    "-2147483649 4294967296 18446744073709551616 123456789012345678901234567890"
).split()
INDEX_KEYS: Final = (
    "10 9 b 4294967294 4294967295 0 01 -1 1.5 a 00 1e3 4294967296 2 constructor length toString"
).split()
ESCAPES: Final = (
    r"\u0000\u0001\u001f\u007f",
    r"\"\\\/\b\f\n\r\t",
    r"\u00e9\u20ac\ud83c\udf31",
    r"\u2028\u2029\ufeff",
    r"</script><!-- \u003c &amp;",
    "\u0080\u009f\ufffe\uffff",
    r"\\u0041 \\n",
)


def write_odd_content(rng: CorpusRng) -> str:
    """Return the JSON text of an odd content."""
    return rng.pick(MAKERS)(rng)


def _floats(rng: CorpusRng) -> str:
    numbers = [rng.pick(FLOATS) for _ in range(rng.between(1, 8))]
    nested = f"{rng.random() * 360 - 180!r}"
    return (
        f'{{"type":"odd-floats","numbers":[{",".join(numbers)}],"place":{{"longitude":{nested}}}}}'
    )


def _integers(rng: CorpusRng) -> str:
    numbers = ",".join(rng.pick(INTEGERS) for _ in range(rng.between(1, 6)))
    return f'{{"type":"odd-integers","numbers":[{numbers}],"size":{rng.between(0, 1 << 40)}}}'


def _index_keys(rng: CorpusRng) -> str:
    start = rng.below(len(INDEX_KEYS))
    keys = INDEX_KEYS[start:] + INDEX_KEYS[:start]
    inner = ",".join(f'"{key}":{number}' for number, key in enumerate(keys[:9]))
    members = ",".join(f'"{key}":{{{inner}}}' for key in keys[:5])
    return f'{{"7":"before the type","type":"odd-keys","map":{{{members}}}}}'


def _escapes(rng: CorpusRng) -> str:
    text = "".join(rng.pick(ESCAPES) for _ in range(rng.between(1, 5)))
    key = rng.pick(ESCAPES)
    return f'{{"type":"odd-escapes","text":"{text}","{key} key":"{key}","":"empty key"}}'


def _nesting(rng: CorpusRng) -> str:
    depth = rng.between(5, 20)
    return f'{{"type":"odd-nesting","down":{"[" * depth}{{}}{"]" * depth},"empty":[{{}},[],""]}}'


def _layout(rng: CorpusRng) -> str:
    """Return white space, escapes and number forms that canonical JSON does not preserve."""
    return (
        '{ "\\u0074ype" :\t"odd-layout" ,\n "list": [ 1.50 , 2E3, true,false , -0.0e1 ],"no" :null,'
        f' "text":"caf\\u00e9 \\/ {rng.below(100)}" }}'
    )


def _types(rng: CorpusRng) -> str:
    kind = rng.pick(("😀a", "日本語", "abc", "x" * 52, "type with spaces", "é" * 52, "a/b:c#d"))
    return f'{{"type":"{kind}","none":null,"value":[true,false,[],{{}}]}}'


MAKERS: Final[tuple[Callable[[CorpusRng], str], ...]] = (
    _floats,
    _floats,
    _integers,
    _index_keys,
    _index_keys,
    _escapes,
    _escapes,
    _nesting,
    _layout,
    _types,
)
