"""The option of commands that the check of readers can refuse."""

import click

from lichen.sdk.cli import _

anyway_option = click.option(
    "--anyway",
    is_flag=True,
    expose_value=False,  # the session's client passes it on
    help=_("Also if the old key of somebody who has moved can read it."),
)
