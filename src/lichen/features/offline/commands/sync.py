"""``sync``: exchange messages once, and report which peers have the owner's.

The command uses the running peer, or else opens a temporary one. The peer does the work and streams
reports (``offline/sync.py``), and this module prints them. A *replica* is a peer that has confirmed
the owner's newest message. While a peer is *guarded*, as after a restore, it waits for its own feed
to come back from others, and neither publishes nor sends own messages.

An incomplete sync ends with an ``ApiError`` named after the report's outcome, which sets the exit
code. The docstring of the command is its help text.
"""

import time
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, command
from lichen.cli.disk_usage import limited_words
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.notices import pause_words, publishing_words
from lichen.cli.output import Output
from lichen.cli.session import Session, log_to_stderr
from lichen.cli.words import WORDS, _
from lichen.features.offline import api
from lichen.features.recovery.commands.backups import back_up_if_due
from lichen.feed.pasted import clean_pasted, feed_in
from lichen.node.errors import ApiError
from lichen.words.words import DAY_S

if TYPE_CHECKING:
    from lichen.api.client import Client

TIMEOUT_S_MAX = DAY_S
"""To stay connected for longer, start a peer."""
_STATES = {
    "has-all": _("has all your messages"),
    "behind": _("has not confirmed your newest message"),
    "other-branch": _("has another version of your feed, and accepts no more of this one"),
    "not-replicating": _("does not keep your messages; ask them to follow you"),
    "no-feeds": _("keeps no messages, like a room"),
}
"""The text for each state of a peer, except ``unreachable``, which is shown with its reason."""


@command(
    "sync",
    examples=(
        "lichen sync --once",
        "lichen sync --once --timeout 60 --replicas 3 --json",
        "lichen sync --once --peer NAME && echo delivered",
    ),
    exits=(*DATA_EXITS, Exit.PARTLY_DONE, Exit.NOT_FOUND, Exit.UNREACHABLE),
)
@click.option(
    "--once",
    is_flag=True,
    expose_value=False,
    help=_("End after one exchange, which is the default. To stay connected: lichen start"),
)
@click.option(
    "--timeout",
    "timeout_s",
    type=click.FloatRange(0, TIMEOUT_S_MAX, min_open=True),
    default=60,
    show_default=True,
    metavar="SECONDS",
    help=_("End after this time at the latest."),
)
@click.option(
    "--replicas",
    type=click.IntRange(min=0),
    default=1,
    show_default=True,
    metavar="N",
    help=_("How many peers must have all your messages."),
)
@click.option(
    "--peer",
    "peers",
    multiple=True,
    metavar="NAME",
    help=_("A peer that must have them: name, id or address. Can be repeated."),
)
async def sync_command(
    session: Session, timeout_s: float, replicas: int, peers: tuple[str, ...]
) -> None:
    """Connect to the known peers, exchange messages, and say who has yours.

    Works with and without a running peer, and ends when there is nothing more to exchange. The exit
    code is 0 if you are up to date and enough peers have your newest message, 5 if no peer was
    reached, and 3 otherwise.
    """
    from lichen.api.client import online_client  # noqa: PLC0415
    from lichen.apps import all_apps  # noqa: PLC0415 (slow, and not for --help)

    log_to_stderr("warning")
    out = session.out
    deadline = time.monotonic() + timeout_s
    report = None
    async with (
        online_client(session.home, session.settings, all_apps(), timeout_s) as client,
        session.checking(client),
    ):
        named_peers = [await _address_or_id(client, text) for text in peers]
        # Opening the peer has used some of the time.
        left_s = max(deadline - time.monotonic(), 0)
        async for report in api.Sync(left_s, replicas, tuple(named_peers)).stream(client):
            if out.is_error_tty:
                out.progress(_summary(report))
        assert report is not None, "the stream ends with a report or with an error"
        names = Names(client)
        await names.learn(peer.id for peer in report.peers)
        # A temporary peer makes no automatic backup in the background.
        await back_up_if_due(out, client)
    out.end_progress()
    if not out.is_json and report.peers:
        _show_peers(out, report, names)
    out.value(report, _summary(report))
    out.flush()
    if limited := limited_words(report.limited_feeds):
        out.warning(limited)
    # The own feed is forked, so publishing has stopped. That is reported instead of what the sync
    # lacks.
    if report.paused and report.paused.reason == "fork":
        raise ApiError(report.outcome, *pause_words(report.paused))
    for warning in publishing_words(report):
        out.warning(warning)
    if report.outcome != Exit.DONE.slug:
        raise ApiError(report.outcome, *_shortfall(report, names))


async def _address_or_id(client: "Client", text: str) -> str:
    """Return an address unchanged, and resolve anything else to an id."""
    typed = clean_pasted(text)
    return typed if feed_in(typed) else await resolve_id(client, text, FEED)


def _summary(report: api.SyncReport) -> str:
    """Return the line with the totals. A ``sequence`` of 0 means that the own feed is empty."""
    if report.sequence:
        template = _("New messages: {received}. Peers that have all of yours: {replicas}.")
    elif report.is_guarded:
        template = _("New messages: {received}. None of your own has come back yet.")
    else:
        template = _("New messages: {received}. You have published nothing yet.")
    return template.format(
        received=WORDS.number(report.received), replicas=WORDS.number(report.replicas)
    )


def _show_peers(out: Output, report: api.SyncReport, names: Names) -> None:
    rows = [
        [
            names.name(peer.id),
            f"{WORDS.number(peer.sequence)}/{WORDS.number(report.sequence)}",
            WORDS.number(peer.received),
            WORDS.number(peer.sent),
            _STATES.get(peer.state) or _unreached_text(peer.reason or ""),
        ]
        for peer in report.peers
    ]
    out.table([_("Peer"), _("Has of yours"), _("Received"), _("Sent"), _("State")], rows)


def _unreached_text(reason: str) -> str:
    from lichen.node.net.failures import explain_failure  # noqa: PLC0415 (slow, and not for --help)

    if reason == "no-address":
        return _("not reached: no address is known")
    return _("not reached: {reason}").format(reason=WORDS.translate(explain_failure(reason)))


def _shortfall(report: api.SyncReport, names: Names) -> tuple[str, str]:
    """Return the message and the hint for an incomplete sync."""
    if report.is_caught_up and report.is_guarded:
        hint = _("Your messages are not sent while publishing waits. See: lichen identity status")
    elif report.is_timed_out and not report.is_caught_up:
        hint = _("Run it again, with a longer --timeout if you can: it continues where it ended.")
    elif any(peer.state == "other-branch" for peer in report.peers):
        hint = _("Only a new identity reaches those who saw another version: lichen identity move")
    else:
        hint = _("Try again later, or add a peer that follows you: lichen sync --peer ADDRESS")
    if report.outcome == Exit.UNREACHABLE.slug:
        return _("No peer that keeps messages was reached."), hint
    if lacking := ", ".join(names.name(peer) for peer in report.lacking):
        return _("Your newest message was not confirmed by {names}.").format(names=lacking), hint
    if not report.is_caught_up:
        return _("The time ran out before everything was exchanged."), hint
    template = _("Too few peers have your newest message: {count} of {wanted}.")
    count = WORDS.number(report.replicas)
    wanted = WORDS.number(report.replicas_wanted)
    return template.format(count=count, wanted=wanted), hint
