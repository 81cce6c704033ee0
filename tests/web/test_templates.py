"""The quicker calls, escaping and translations give what Jinja2's own do."""

import jinja2
import pytest
from markupsafe import Markup

from lichen.web.text.templates import Environment, translators
from lichen.words import words_for


class Reader:
    @jinja2.pass_context
    def read(self, context: jinja2.runtime.Context, name: str) -> object:
        return context[name]


@pytest.mark.parametrize(
    "source",
    [
        "{{ text }} {{ markup }} {{ [text] }} {{ text.upper() }} {{ text ~ markup }}",
        "{% macro m(a, b=text) %}<p>{{ a }}{{ b }}{% endmacro %}{{ m(text) }}{{ m(1, b=markup) }}",
        "{% macro m() %}<p>{{ caller() }}{% endmacro %}{% call m() %}{{ text }}{% endcall %}",
        "{% for a in text %}{% set b = a %}{{ reader.read('b') }}{{ a.upper() }}{% endfor %}",
        "{% block a %}{% set b = text %}{{ reader.read('b') }}{{ b.upper() }}{% endblock %}",
        "{{ _('Home') }} {{ _('<b>5%%') }} {{ _('<b>%(text)s%(b)s', text=text, b=markup) }}",
        "{{ ngettext('<b>', '<b>%(num)s', 2) }} {{ ngettext('%(n)s', '', 1, n=text) }}",
    ],
)
def test_same_text_as_plain_jinja(source: str) -> None:
    words = words_for("de")
    data = {"text": "<i a='&\">", "markup": Markup("<br>"), "reader": Reader()}
    plain = jinja2.Environment(autoescape=True, extensions=["jinja2.ext.i18n"])
    plain.install_gettext_callables(words.gettext, words.ngettext, newstyle=True)  # type: ignore[attr-defined]
    quick = Environment(autoescape=True).from_string(source, dict(translators(words)))
    assert quick.render(data) == plain.from_string(source).render(data)
