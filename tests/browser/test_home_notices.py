"""Home stays quiet: it has at most one notice, however much is left to do."""

from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from lived_in_street import LivedInStreet, Person, context_for
from playwright.sync_api import Browser

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]

NOTICES = "main :is(.notice, .notice-line):visible"


@pytest.fixture(scope="module")
def street(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LivedInStreet]:
    with ExitStack() as stack:
        yield LivedInStreet(tmp_path_factory.mktemp("street"), stack)


def notices_on_home(browser: Browser, person: Person) -> list[str]:
    with context_for(browser, person) as context:
        page = context.new_page()
        response = page.goto(person.origin)
        assert response is not None
        assert response.ok
        return page.locator(NOTICES).all_inner_texts()


def test_a_founder_with_much_to_do_has_one_notice(browser: Browser, street: LivedInStreet) -> None:
    assert len(notices_on_home(browser, street.maren)) == 1


def test_a_neighbour_has_none(browser: Browser, street: LivedInStreet) -> None:
    assert notices_on_home(browser, street.neighbours["Tom"]) == []
