"""How ``lichen market bill`` reads and prints the people of a circle.

Each command fetches the circle's past and present members once, with ``members_of``. Typed names
are looked up among these alone, by what they are called in the circle. A member whose key the
steward has replaced is listed under the newest key, and has the others as ``earlier_keys``.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from lichen.apps.market.expenses import api
from lichen.apps.market.expenses.member_names import people_called
from lichen.feed.message import FeedId
from lichen.feed.pasted import ELLIPSIS, clean_pasted
from lichen.sdk import ApiError, cli
from lichen.sdk.cli import AmbiguousId, Exit, _

if TYPE_CHECKING:
    from lichen.sdk.cli import Client


class Members:
    """The past and present members of one circle."""

    def __init__(self, listed: api.CirclePeople) -> None:
        self.circle = listed.circle
        """The circle's id."""
        self.owner = listed.owner
        """This peer's user, by their newest key."""
        self.may_write = listed.may_write
        self._people = {person.id: person for person in listed.people}
        self.everybody = [*self._people]
        self.updated = {person.id for person in listed.people if person.is_updated}
        """Whose Lichen has said that it can show expenses. The shares of the others wait."""

    def label(self, feed: FeedId) -> str:
        """Return somebody's name and short id, safe to print, with a mark if they have left."""
        person = self._people.get(feed)
        label = cli.short_id(feed)
        # For somebody without a name the peer sends the start of their id, which is not repeated.
        if person and not feed.startswith(person.name.removesuffix(ELLIPSIS)):
            label = f"{cli.safe_line(person.name, 40)} ({label})"
        return _("{name} [has left]").format(name=label) if person and person.has_left else label

    def labels(self, feeds: Iterable[FeedId]) -> str:
        """Return the labels of some people, in the order of the alphabet."""
        return ", ".join(sorted(map(self.label, feeds), key=str.casefold))

    def find(self, text: str) -> FeedId:
        """Return whom a name, a first name, ``me``, an id or the start of an id means.

        Raises ApiError if it fits nobody, and ``AmbiguousId`` if it fits several people.
        """
        typed = clean_pasted(text)
        names = {feed: person.name for feed, person in self._people.items()}
        matches = people_called(typed.removeprefix("@"), names)
        # If another member is called "me", the text is ambiguous.
        if typed.casefold() == "me":
            matches.append(self.owner)
        # Names and ids are looked up together, so nobody can take an id by choosing it as a name:
        # a whole id wins, and the start of one makes the text ambiguous.
        if typed.startswith("@") and len(typed) > 1:
            for feed, person in self._people.items():
                keys = (feed, *person.earlier_keys)
                if typed in keys:
                    return feed
                if any(key.startswith(typed) for key in keys):
                    matches.append(feed)
        matches = [*dict.fromkeys(matches)]
        if len(matches) == 1:
            return matches[0]

        safe_text = cli.safe_line(text, 60)
        if not matches:
            hint = _("Choose one of: {choices}").format(choices=self.labels(self._people))
            reason = _("{name} is not in this circle.").format(name=safe_text)
            raise ApiError(Exit.NOT_FOUND.slug, reason, hint)
        error = AmbiguousId(safe_text, matches, [f"{feed}  {self.label(feed)}" for feed in matches])
        error.hint = _("Use one of these ids, or its beginning.")
        raise error

    def find_each(self, pairs: Iterable[str], example: str) -> dict[FeedId, str]:
        """Return the value for each person in texts such as ``Bea=2``. Raises ApiError.

        ``example`` is shown in the error for a text of another form.
        """
        values = {}
        for pair in pairs:
            # An id has a "=" of its own, so the last one separates.
            name, _sign, value = pair.rpartition("=")
            if not (name.strip() and value.strip()):
                raise cli.usage_error(_("Write it like this: {example}").format(example=example))
            person = self.find(name)
            if person in values:
                raise cli.usage_error(_("{name} is given twice.").format(name=self.label(person)))
            values[person] = value.strip()
        return values


async def members_of(client: "Client", circle: str, *, prefer_bills: bool = False) -> Members:
    """Return the members of a circle or, if ``circle`` is empty, of the owner's only private one.

    With ``prefer_bills``, an owner who is in several gets the only one that has bills.
    """
    return Members(await api.ListPeople(circle, prefer_bills).call(client))
