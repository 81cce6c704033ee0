"""A long text has a limited time to be formatted."""

from types import SimpleNamespace

import pytest

from lichen.web.text import markdown


def test_the_rest_of_a_slow_text_is_plain(monkeypatch: pytest.MonkeyPatch) -> None:
    spent: list[float] = []
    monkeypatch.setattr(markdown, "time", SimpleNamespace(thread_time=lambda: sum(spent)))

    def render_slowly(_piece: str) -> str:
        spent.append(markdown.LONG_TEXT_S_MAX)
        return "<hr>"

    rendered = markdown.render_long(("![" * 2000 + "<b>\n\n") * 5, render_slowly)
    assert (rendered.count("<hr>"), rendered.count("&lt;b&gt;")) == (1, 4)
