"""Phrases: texts that are created in one place and translated in another.

Code that does not know its reader (the store, the peer, an app's methods) marks texts with ``N_``,
so that ``make words`` finds them. The resulting ``Phrase`` is the English text, for programs and
logs, and remembers its template and values; ``Words.translate`` renders it in the reader's
language. It can be sent to another process as JSON.
"""

from collections.abc import Mapping
from typing import Self, TypeGuard


class Phrase(str):
    """An English text with the template and the values it was made of."""

    __slots__ = ("many", "n", "template", "values")

    template: str
    values: Mapping[str, str | float]
    """The template's values; phrases and numbers among them are localized too."""
    many: str
    """The plural template; empty if the text has no plural."""
    n: int

    def __new__(
        cls, template: str, values: Mapping[str, str | float], many: str = "", n: int = 1
    ) -> Self:
        """Fill in the template."""
        texts = {name: str(value) for name, value in values.items()}
        phrase = super().__new__(cls, (many if many and n != 1 else template).format_map(texts))
        phrase.template = template
        phrase.values = values
        phrase.many = many
        phrase.n = n
        return phrase

    def to_json(self) -> dict[str, object]:
        """Return the phrase as ``parse_phrase`` reads it."""
        plain: dict[str, object] = {"template": self.template}
        if self.many:
            plain |= {"many": self.many, "n": self.n}
        if self.values:
            plain["values"] = {
                name: value.to_json() if isinstance(value, Phrase) else value
                for name, value in self.values.items()
            }
        return plain


def N_(template: str, /, **values: object) -> Phrase:  # noqa: N802 (gettext's name for it)
    """Mark a text for translation and fill it in: ``N_("There is no {kind}.", kind=kind)``.

    Pass amounts as numbers, so that they are localized, and ports, years and sequences as strings.
    """
    return Phrase(template, _fillings(values))


def N_many(one: str, many: str, n: int, /, **values: object) -> Phrase:  # noqa: N802 (the same)
    """Mark a text with singular and plural forms; ``n`` selects one and fills ``{n}``."""
    return Phrase(one, _fillings({"n": n, **values}), many, n)


def phrase_of(text: str) -> Phrase:
    """Return a phrase without values for a text that is marked for translation elsewhere."""
    return Phrase(text.replace("{", "{{").replace("}", "}}"), {})


def parse_phrase(plain: object) -> Phrase | None:
    """Read the JSON of a phrase; None if it is not one."""
    if not isinstance(plain, dict):
        return None
    template = plain.get("template")
    many = plain.get("many", "")
    n = plain.get("n", 1)
    values = plain.get("values", {})
    if not (isinstance(template, str) and isinstance(many, str) and isinstance(n, int)):
        return None
    if not isinstance(values, dict):
        return None
    read = {
        str(name): value if isinstance(value, str) or _is_number(value) else parse_phrase(value)
        for name, value in values.items()
    }
    known = {name: value for name, value in read.items() if value is not None}
    try:
        return Phrase(template, known, many, n)
    except LookupError, ValueError, AttributeError:
        return None  # a template that these values do not fill


def _fillings(values: Mapping[str, object]) -> dict[str, str | float]:
    return {
        name: value if isinstance(value, str) or _is_number(value) else str(value)
        for name, value in values.items()
    }


def _is_number(value: object) -> TypeGuard[float]:
    return isinstance(value, int | float) and not isinstance(value, bool)
