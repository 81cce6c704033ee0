"""The option ``--mention``, which says who is meant by a ``@Name`` in a text."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

import click

from lichen.cli.command import usage_error
from lichen.cli.ids import PERSON, resolve_id
from lichen.cli.terminal import safe_line
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue

if TYPE_CHECKING:
    from lichen.api.client import Client


mention_option = click.option(
    "--mention",
    "mentions",
    metavar="NAME=ID",
    multiple=True,
    help=_("Whom @NAME in the text mentions; NAME= means nobody."),
)
"""Adds ``--mention`` to a command, which receives ``mentions`` for ``parse_mentions``."""


async def parse_mentions(client: "Client", given: Sequence[str]) -> dict[str, JsonValue]:
    """Parse the values of ``--mention`` into an id or None for each name. Raises ApiError."""
    people: dict[str, JsonValue] = {}
    for mention in given:
        name, sign, ref = mention.partition("=")
        if not name or not sign:
            raise usage_error(
                _("--mention takes NAME=ID, not {text}.").format(text=safe_line(mention, 60)),
                _("NAME= without an id means nobody."),
            )
        people[name] = await resolve_id(client, ref, PERSON) if ref else None
    return people
