"""A name that is written in the other direction cannot reorder the sentence around it."""

import jinja2
import pytest

from lichen.sdk.testing import peers
from lichen.web.text.templates import translators
from lichen.words import N_, words_for
from lichen.words.words import isolate

NAME = "ليلى"
ISOLATED = isolate(NAME)


@pytest.mark.parametrize("language", ["en", "fr"])
@pytest.mark.parametrize(
    "expression",
    [
        '_("Welcome, %(name)s", name=name)',
        '_("Welcome, %(name)s", name=words.isolate(name))',
        'ngettext("%(name)s has %(num)s", "%(name)s has %(num)s", 2, name=name)',
        '_("Hosted by {host}").format(host=name)',
        'words.gettext("Hosted by {host}").format(host=name)',
        'words.translate(N_("Hosted by {host}", host=name))',
    ],
)
def test_every_way_to_fill_a_sentence_isolates_once(language: str, expression: str) -> None:
    words = words_for(language).for_pages()
    template = jinja2.Environment(autoescape=True).from_string(f"{{{{ {expression} }}}}")
    known = {**translators(words), "words": words, "N_": N_}
    text = template.render(known, name=f"{NAME} <b>")
    assert isolate(f"{NAME} &lt;b&gt;") in text
    assert text.count(ISOLATED[0]) == 1
    assert ISOLATED[0] not in template.render(known, name="Zoë")


def test_a_terminal_gets_no_isolates() -> None:
    assert words_for("en").translate(N_("Hosted by {host}", host=NAME)) == f"Hosted by {NAME}"


def test_the_card_of_an_account_isolates_each_name() -> None:
    with peers(3) as (ana, layla, omar):
        for peer, name in ((ana, "Ana"), (layla, NAME), (omar, "عمر")):
            peer.publish({"type": "about", "about": peer.id, "name": name})
        proposal = {"people": [layla.id, omar.id], "limit": "50 EUR"}
        ana.call("market.accounts.propose", proposal)
        english = ana.get("/market/accounts").text
        layla.post("/settings", {"language": "ar"})
        arabic = layla.get("/market/accounts").text
    assert ISOLATED in english
    assert isolate("عمر") in english
    assert isolate("Ana") in arabic
