"""A form sets only the members that its page names, and is shown again if it fails."""

import asyncio

import pytest

from lichen.appkit.forms import by_act, form_page, read_form, shown_form
from lichen.sdk import ApiError, Request, words_for
from lichen.sdk.web import Answer, Moved, Shown, Visit


class Lend(Request[None]):
    METHOD = "test.lend"

    thing: str
    day_count: int = 1
    is_public: bool = False


def sending(**form: str) -> Visit:
    return Visit(peer=None, words=words_for("en"), now=0, form=form)


def test_a_form_sets_only_the_named_fields() -> None:
    visit = sending(thing="car", day_count="3", is_public="on", isPublic="on")
    assert read_form(visit, Lend, "day_count", thing="saw") == Lend("saw", 3, is_public=False)


@pytest.mark.parametrize(("text", "is_on"), [("on", True), ("1", True), ("", False), ("0", False)])
def test_a_switch_is_read_from_its_text(text: str, is_on: bool) -> None:
    assert read_form(sending(is_public=text), Lend, "is_public", thing="saw").is_public is is_on


def test_a_switch_with_an_unknown_text_is_refused() -> None:
    with pytest.raises(ApiError, match="isPublic"):
        read_form(sending(is_public="never"), Lend, "is_public", thing="saw")


def test_a_misspelt_field_fails_even_if_it_is_not_sent() -> None:
    with pytest.raises(KeyError, match="days"):
        read_form(sending(), Lend, "days", thing="saw")


async def show(visit: Visit, error: ApiError | None) -> Answer:
    return shown_form(visit, "test/lend.html", {}, error)


async def lend(visit: Visit) -> Answer:
    return Moved("/" + read_form(visit, Lend, "thing", "day_count").thing)


PAGE, FORM = form_page("/lend", show, by_act({"lend": lend}))


def test_an_accepted_form_leads_on() -> None:
    assert asyncio.run(PAGE.function(sending())).status == 200
    assert asyncio.run(FORM.function(sending(act="lend", thing="saw"))) == Moved("/saw")


@pytest.mark.parametrize("wrong", [{"day_count": "many"}, {"act": "sell"}])
def test_a_refused_form_is_shown_with_its_input(wrong: dict[str, str]) -> None:
    form = {"act": "lend", "thing": "saw"} | wrong
    page = asyncio.run(FORM.function(sending(**form)))
    assert isinstance(page, Shown)
    assert (page.status, page.data["typed"], page.data["fault"].slug) == (400, form, "usage")
