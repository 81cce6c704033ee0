"""The differences in docs/reference/compatibility.md. Run this file to update its table."""

import re
from pathlib import Path

from comparison import all_calls

PAGE = Path(__file__).resolve().parents[3] / "docs" / "reference" / "compatibility.md"
COMPARED = "Different answers"
NOT_OFFERED = "Methods that are not offered"


def table_under(heading: str) -> str:
    """Return the first table after a heading."""
    match = re.search(
        rf"^## {heading}\n(?:.*\n)*?((?:\|.*\n)+)", PAGE.read_text("utf-8"), re.MULTILINE
    )
    assert match, heading
    return match[1]


def not_offered() -> set[str]:
    """Return the methods of ssb-server that the page says Lichen lacks."""
    cells = (row.split("|")[1] for row in table_under(NOT_OFFERED).splitlines())
    return set(re.findall(r"`(.+?)`", " ".join(cells)))


def table_of_calls() -> str:
    """Return the table of the differences that the compared calls tolerate."""
    methods: dict[str, set[str]] = {}
    for call in all_calls().values():
        if call.why:
            methods.setdefault(call.why, set()).add(f"`{call.name}`")
    rows = sorted(f"| {', '.join(sorted(names))} | {why} |\n" for why, names in methods.items())
    return "| method | difference and reason |\n|---|---|\n" + "".join(rows)


if __name__ == "__main__":
    PAGE.write_text(
        PAGE.read_text("utf-8").replace(table_under(COMPARED), table_of_calls()), "utf-8"
    )
