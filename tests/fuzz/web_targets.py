"""Fuzz targets of ``web``: whatever a stranger writes becomes inert HTML."""

import runpy
from pathlib import Path

from lichen.text.references import find_references, parse_target
from lichen.web.text.markdown import PATHS, plain, render

WEB = Path(__file__).parent.parent / "web"
inspect = runpy.run_path(str(WEB / "inert.py"))["inspect"]
SEEDS = [line.encode() for line in (WEB / "xss_payloads.txt").read_text("utf-8").splitlines()]


def markdown_target(data: bytes) -> None:
    text = data.decode("utf-8", "surrogateescape")
    inspect(render(text, PATHS))
    inspect(plain(text))


def references_target(data: bytes) -> None:
    text = data.decode("utf-8", "replace")
    assert "".join(piece for piece, _target in find_references(text)) == text
    target = parse_target(text)
    if target is not None:
        assert target.short()
        assert target.path(PATHS)


TARGETS = [markdown_target, references_target]
