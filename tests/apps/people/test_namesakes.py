"""What tells two members with one name apart, and the order of house numbers."""

import pytest

from lichen.feed.message import FeedId
from lichen.people.namesakes import imitations, place_order, tell_apart

ONE = FeedId("@one")
OTHER = FeedId("@other")


@pytest.mark.parametrize(
    ("name", "place", "told"),
    [
        ("Tom", "14", (None, None)),
        ("You", "4", (None, "place")),
        ("Y\u043eu", "", (None, "id")),
        ("Você", "", (None, "id")),
        ("maria o\u2019neil", "4", ("place", "place")),
        ("Maria O'Neil", "14a", ("place", "place")),
        ("Maria O'Neil", "", ("place", "id")),
        ("M\u0430ria O'Neil", "\uff11\uff14", ("id", "id")),
        ("Maria O'Neil", "No. 14", ("id", "id")),
        ("Maria O'Neil", "No. l4", ("id", "id")),
        ("Maria O'Neil", "1\u200d4", ("id", "id")),
        ("Maria O'Neil", "\u3164", ("place", "id")),
        ("Maria O'Neil · No. 14", "", ("place", "id")),
    ],
)
def test_a_house_number_suffices_unless_it_can_be_mistaken(
    name: str, place: str, told: tuple[str, str]
) -> None:
    labels = tell_apart({ONE: "Maria O'Neil", OTHER: name}, {ONE: "14", OTHER: place})
    assert (labels.get(ONE), labels.get(OTHER)) == told


def test_only_a_name_with_letters_of_another_alphabet_is_an_imitation() -> None:
    assert imitations({ONE: "Maria", OTHER: "M\u0430ria"}) == {OTHER: ONE}
    assert imitations({ONE: "Maria", OTHER: "María"}) == {}


def test_house_numbers_are_ordered_as_numbers() -> None:
    places = ["2", "No. 3", "\u0669", "14", "14/2", "14/10", "14a", "14 B", "Alto", "²", ""]
    assert sorted({*places}, key=place_order) == places
