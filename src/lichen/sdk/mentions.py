"""Who is meant by the names in a text, as a method or a form is told it, and its refusals."""

from collections.abc import Collection, Mapping

import orjson

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.people.mentions import Choices, Named, Resolved, name_key
from lichen.words import N_, Phrase

WHO = "who "
"""How the field of a form begins that says who is meant by a name; the name follows."""
NOBODY = "nobody"
"""The value of such a field where nobody is meant; an empty one chooses nothing."""


class SeveralFit(ApiError):  # noqa: N818 (it says what is the matter)
    """Nothing was said, for a name in it fits several people.

    The details that a program gets hold ``people``, as a dry run gives them. ``hint`` tells how to
    say who is meant.
    """

    def __init__(self, open_names: Collection[Named], hint: Phrase | None = None) -> None:
        names = ", ".join(f"@{each.name}" for each in open_names)
        super().__init__(
            "usage",
            N_("Several people match {names}, so nothing was published.", names=names),
            hint or N_("Specify who is meant with the option people; a dry run lists who matches."),
        )
        self.open_names = tuple(open_names)

    @property
    def details(self) -> bytes:
        """Return the phrases and who fits as JSON text."""
        said = orjson.loads(super().details)
        return orjson.dumps({**said, "people": [each.to_json() for each in self.open_names]})


def parse_choices(given: JsonValue) -> dict[str, FeedId | None]:
    """Read the option that says who is meant: a name to an id, or to null. Raises ``ApiError``."""
    choices: dict[str, FeedId | None] = {}
    for name, feed in given.items() if isinstance(given, dict) else ():
        if feed is not None and not is_feed_id(feed):
            raise ApiError(
                "usage",
                N_("{id} is not the id of a {kind}.", id=repr(feed), kind=N_("feed")),
            )
        choices[name] = feed
    if given is not None and not isinstance(given, dict):
        raise ApiError(
            "usage", N_("people must be an object that maps written names to an id or null.")
        )
    return choices


def choices_in(form: Mapping[str, str]) -> dict[str, FeedId | None]:
    """Return who is meant by the names for which a form says it."""
    return {
        field.removeprefix(WHO): FeedId(value) if is_feed_id(value) else None
        for field, value in form.items()
        if field.startswith(WHO) and (value == NOBODY or is_feed_id(value))
    }


def describe_names(said: Resolved) -> dict[str, JsonValue]:
    """Return what a dry run says of the names in a private text; nothing if there is none."""
    if not (said.named or said.unknown):
        return {}
    return {"named": [each.to_json() for each in said.named], "unknown": list(said.unknown)}


def check_choices(choices: Choices, resolved: Resolved) -> None:
    """Refuse a choice for a name that is not in the text: it is mistyped. Raises ``ApiError``."""
    written = {name_key(each.name) for each in resolved.named}
    for name in choices:
        if name_key(name) not in written:
            raise ApiError(
                "usage",
                N_("The text does not contain @{name}.", name=name.removeprefix("@")),
                N_("Write the name as in the text, without the @."),
            )
