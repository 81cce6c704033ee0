"""The options that several commands of ``lichen market bill`` share."""

import shlex

import click

from lichen.sdk.cli import _

circle_option = click.option(
    "--circle",
    metavar="CIRCLE",
    default="",
    help=_("The private circle, if you are in several."),
)
dry_run_option = click.option(
    "--dry-run", "is_dry_run", is_flag=True, help=_("Show the result; publish nothing.")
)
duplicate_option = click.option(
    "--allow-duplicate", is_flag=True, help=_("Also enter what looks like a duplicate.")
)


def with_circle(hint: str, circle: str) -> str:
    """Return a hint that ends in a command, followed by ``--circle`` if that was given.

    ``circle`` is the option as it was typed, and is quoted so that the hint can be pasted.
    """
    return f"{hint} --circle {shlex.quote(circle)}" if circle else hint
