"""The command ``lichen notify``, which has two separate uses.

It shows, sets or tests the *hook*, a program that the running peer starts for new activity. With
``--group`` or ``--with`` it shows or sets a chat's *level* instead: which of its messages notify.
"""

import shlex
import shutil
from pathlib import Path

import click

from lichen.appkit.commands.groups import resolve_group
from lichen.apps.activity.api import LEVELS, Hook, HookFailure, NotifyChat
from lichen.sdk import ApiError, cli
from lichen.sdk.cli import DATA_EXITS, Exit, Session, _, command, safe_block, usage_error


@command(
    "notify",
    examples=(
        "lichen notify -- notify-send Lichen '{summary}'",
        "lichen notify --test",
        "lichen notify            # show the command, and whether it failed",
        "lichen notify --off",
        'lichen notify --group "Mill Lane" --level mentions',
        "lichen notify --with Bea --level off",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("arguments", metavar="[-- PROGRAM [ARGUMENT]...]", nargs=-1)
@click.option("--test", "is_test", is_flag=True, help=_("Run the program once now."))
@click.option("--off", "is_off", is_flag=True, help=_("Run no program any more."))
@click.option("--group", metavar="GROUP", help=_("The chat of this circle or group."))
@click.option(
    "--with",
    "people",
    metavar="PERSON",
    multiple=True,
    help=_("The conversation with these people."),
)
@click.option(
    "--level",
    type=click.Choice(LEVELS, case_sensitive=False),
    help=_("Set which messages of that chat notify you, on all devices."),
)
async def notify_command(
    session: Session,
    arguments: tuple[str, ...],
    is_test: bool,
    is_off: bool,
    group: str | None,
    people: tuple[str, ...],
    level: str | None,
) -> int:
    """Set a program that the running peer starts when there is new activity.

    It runs at most every 30 seconds. {summary} in an argument becomes a count such as "2 replies".
    Names and texts come as one line of JSON on standard input. Private messages are left out.
    """
    if group is not None or people or level:
        if arguments or is_test or is_off:
            raise usage_error(_("For a chat, use only --group or --with, and --level."))
        await _chat_level(session, group, people, level)
        return Exit.DONE
    if is_off and (arguments or is_test):
        raise usage_error(_("Use --off on its own."))
    request = Hook(test=is_test)
    # Without a command the hook stays as it is. An empty one removes the hook.
    if arguments:
        request.command = [_program_path(arguments[0]), *arguments[1:]]
    elif is_off:
        request.command = []
    answer = await session.ask(request)
    line = safe_block(shlex.join(answer.command))
    failure = answer.failure
    session.out.value(answer, line or _("No notification command is set."))
    session.out.flush()
    if failure is not None:
        session.out.info(_failure_text(failure))
    elif is_test:
        session.out.info(_("The program ran without an error."))
    elif arguments:
        session.out.info(_("Next: lichen notify --test"))
    return Exit.FAILED if is_test and failure is not None else Exit.DONE


async def _chat_level(
    session: Session, group: str | None, people: tuple[str, ...], level: str | None
) -> None:
    """Print the level of a group or conversation, after setting it if ``level`` is given."""
    async with session.client() as client:
        group_id = None
        if group is not None:
            group_id = (await resolve_group(client, group, takes_prefix=True)).id
        feeds = [await cli.resolve_id(client, person, cli.FEED) for person in people]
        answer = await NotifyChat(group_id, feeds, level).call(client)
    labels = dict(zip(LEVELS, (_("All"), _("Mentions only"), _("Off")), strict=True))
    session.out.value(answer, f"{_('Notifications')}: {labels[answer.level]}")


def _program_path(name: str) -> str:
    """Return a program's absolute path: the peer may have another PATH and working folder."""
    path = shutil.which(name)
    if path is None:
        raise ApiError(
            Exit.NOT_FOUND.slug,
            _("{name} was not found or is not executable.").format(name=name),
            _("Give the program and each argument as separate words."),
        )
    return str(Path(path).absolute())


def _failure_text(failure: HookFailure) -> str:
    if failure.code is None:
        return _("The last run was stopped: it took too long or printed too much.")
    sentence = _("The last run failed with code {code}.").format(code=failure.code)
    return f"{sentence} {failure.errors}".strip()
