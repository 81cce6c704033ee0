"""``demo``: eight local peers, separate from the user's data and the real network."""

import asyncio
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli import settings
from lichen.cli.command import command
from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.cli.session import Session, log_to_stderr
from lichen.cli.words import _
from lichen.node.errors import ApiError
from lichen.program.commands.peer.demo_launcher import FOLDER_PREFIX, launch, launcher_of
from lichen.system.desktop.session import open_file
from lichen.system.files import remove_folder
from lichen.system.signals import on_stop_request

if TYPE_CHECKING:
    from lichen.demo.tour import Tour


@command(
    "demo",
    examples=(
        "lichen demo --open",
        "lichen demo --folder ./demo       # keep its data",
        "lichen demo post Hello            # in another terminal, while it runs",
        "lichen demo open                  # sign in again",
    ),
    exits=(Exit.LIMIT, Exit.REFUSED, Exit.UNREACHABLE),
    sets=(),
)
@click.option(
    "--folder",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help=_("Keep the data in this empty folder; default: a temporary one, removed at the end."),
)
@click.option("--open", "is_opened", is_flag=True, help=_("Open the web app in the browser."))
@click.option(  # not the setting, whose variable names the port of the user's own peer
    "--web-port",
    type=click.IntRange(0, 65535),
    metavar="PORT",
    default=lambda: _earlier_options().get("web_port") or 0,
    help=_("Port of the web app on this computer; default: a free one."),
)
@click.argument("words", nargs=-1, metavar="[COMMAND]...")
def demo_command(
    session: Session, folder: Path | None, is_opened: bool, web_port: int, words: tuple[str, ...]
) -> int:
    """Run eight peers on this computer until Ctrl-C: one is yours, seven follow a script.

    They have their own folder and network key. Your own data and the real network are not touched.

    With a COMMAND, run that as you in the newest running demo, or in the one in --folder. The exit
    code is that of the command, or 5 if no demo runs.
    """
    _warn_of_unused_options(session.out)
    if words:
        return launch(session.out, folder, words)
    asyncio.run(_run(session.out, folder, web_port, is_opened=is_opened))
    return Exit.DONE


demo_command.allow_interspersed_args = False  # the options after COMMAND are its own


async def _run(out: Output, folder: Path | None, web_port: int, *, is_opened: bool) -> None:
    from lichen.demo.app import open_demo  # noqa: PLC0415 (slow, and not for --help)
    from lichen.demo.neighbourhood import FILES_MIN  # noqa: PLC0415
    from lichen.program.web_server import open_web  # noqa: PLC0415
    from lichen.system.processes import raise_file_limit  # noqa: PLC0415

    raise_file_limit(FILES_MIN)
    log_to_stderr("warning", is_json=out.is_json)
    ended = asyncio.Event()
    on_stop_request(ended.set)
    with _empty_folder(folder) as demo_folder:
        out.info(_("Starting the demo in {path}").format(path=demo_folder))
        launcher = launcher_of(folder)
        async with open_demo(demo_folder, open_web, web_port) as tour:
            showing = asyncio.create_task(_show(out, tour, launcher, is_opened=is_opened))
            showing.add_done_callback(lambda _task: ended.set())
            await ended.wait()
            showing.cancel()
            await asyncio.wait([showing])
            if not showing.cancelled():
                showing.result()


def _earlier_options() -> dict[str, object]:
    """Return the values of the options before the word ``demo``."""
    return click.get_current_context().find_root().obj or {}


def _warn_of_unused_options(out: Output) -> None:
    options = _earlier_options() | {"web_port": None}
    if flags := [
        setting.flag for setting in settings.START if options.get(setting.name) is not None
    ]:
        template = _("The demo has its own settings, and does not use {options}.")
        out.alert(template.format(options=", ".join(flags)))


@contextmanager
def _empty_folder(chosen: Path | None) -> Iterator[Path]:
    if chosen is None:
        temporary = Path(tempfile.mkdtemp(prefix=FOLDER_PREFIX))
        try:
            yield temporary
        finally:
            remove_folder(temporary)
    elif chosen.exists() and any(chosen.iterdir()):
        raise ApiError(
            Exit.REFUSED.slug,
            _("The demo needs an empty folder, and {path} is not empty.").format(path=chosen),
            _("Choose another --folder, or omit it to use a temporary one."),
        )
    else:
        yield chosen.resolve()


async def _show(out: Output, tour: "Tour", launcher: str, *, is_opened: bool) -> None:
    """Lead the visitor in, and wait until their peer is stopped."""
    from lichen.demo.pages import PATH  # noqa: PLC0415 (slow, and not for --help)
    from lichen.demo.script import VISITOR  # noqa: PLC0415

    if out.is_json:  # programs expect Home, with the street on it
        await tour.enter_street()
    visitor = tour.peers[VISITOR]
    web_app = await visitor.web_app()
    link = web_app.open_link("/" if out.is_json else PATH)
    if is_opened and await asyncio.to_thread(open_file, link.file, link.url):
        out.info(_("Opened in your browser."))
    out.info(_("This link works once, for a minute:"))
    home = str(visitor.home.directory)
    out.value({"url": link.url, "origin": web_app.origin, "directory": home}, link.url)
    out.flush()
    again = f"{launcher} open"
    out.info(_("Press Ctrl-C to stop. To sign in again: {command}").format(command=again))
    tour.peers.jobs.start(_suggest_commands(out, tour, launcher))
    await tour.peers.visitor.run_until_stopped()


async def _suggest_commands(out: Output, tour: "Tour", launcher: str) -> None:
    """Wait for the script first, since an earlier command would miss its circles and repository."""
    await tour.until_ready()
    out.info(_("Try in another terminal: {command}").format(command=f"{launcher} post Hello"))
