"""``whoami``, ``status`` and ``doctor``: the identity and state of the peer."""

import re
from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from lichen.api.requests.messages import Whoami
from lichen.cli.command import command
from lichen.cli.config import config_path
from lichen.cli.disk_usage import limited_words
from lichen.cli.exits import Exit
from lichen.cli.notices import (
    format_backlog,
    format_indexing,
    publishing_words,
    words_and_remedy,
)
from lichen.cli.output import Output
from lichen.cli.session import Session, not_running_words
from lichen.cli.tree import broken_commands
from lichen.cli.words import WORDS, _, ngettext
from lichen.node.errors import ApiError
from lichen.system import shell
from lichen.words import phrase_of

if TYPE_CHECKING:
    from lichen.api.requests.status import Status

_VERDICT_STYLES = {"ok": "green", "warn": "yellow", "fail": "red"}


@command("whoami", examples=("lichen whoami", "lichen whoami --json | jq -r .id"))
async def whoami_command(session: Session) -> None:
    """Print your id. It is public: give it to people who want to follow you."""
    from lichen.node.runtime.home import load_identity  # noqa: PLC0415 (slow, and not for --help)

    if session.home.server_kind == "room" and (identity := load_identity(session.home)):
        session.out.value({"id": identity.id}, identity.id)
        return
    owner = await session.ask(Whoami())
    session.out.value(owner, owner.id)


@command("status", examples=("lichen status", "lichen status --json | jq .messages"))
async def status_command(session: Session) -> None:
    """Show a summary of identity, log, addresses and connections."""
    from lichen.api.requests.status import GetStatus  # noqa: PLC0415 (not for whoami)
    from lichen.features.reach.commands import print_labelled, reach_rows  # noqa: PLC0415

    async with session.client() as client:
        status = await GetStatus().call(client)
        if session.out.is_json:
            session.out.line_of_json(status)
            return
        reachability_rows = await reach_rows(client, status.reach) if status.reach else []
    print_labelled(session.out, _status_rows(status))
    if reachability_rows:
        session.out.text("")
        print_labelled(session.out, reachability_rows)
    if status.lan.problems:
        from lichen.program.commands.peer.connections import warn_of_lan  # noqa: PLC0415 (rare)

        warn_of_lan(session.out, status.lan)
    if not (status.is_running or session.home.is_retired):
        session.out.info(not_running_words(session))


def _status_rows(status: "Status") -> list[tuple[str, str]]:
    counts = _("messages {messages}, feeds {feeds}, of your own {own}").format(
        messages=WORDS.number(status.messages),
        feeds=WORDS.number(status.feeds),
        own=WORDS.number(status.own_sequence),
    )
    rows = [
        (_("identity"), status.id),
        (_("directory"), status.directory),
        (_("log"), counts),
        (_("hops"), str(status.hops)),
    ]
    if status.receiving:
        rows.append((_("received"), format_backlog(status.receiving)))
    if status.folding:
        label = _("search index") if status.folding.is_search else _("indexed")
        rows.append((label, format_indexing(status.folding)))
    if waiting := status.unaudited:
        rate = round(status.audit.rate) if status.audit else 0
        template = ngettext(
            "{n} message still to be checked; {rate} per second",
            "{n} messages still to be checked; {rate} per second",
            waiting,
        )
        text = template.format(n=WORDS.number(waiting), rate=WORDS.number(rate))
        if status.audit and (left_s := status.audit.left_s):
            text += ". " + _("About {left} left.").format(left=WORDS.duration(left_s))
        rows.append((_("signatures"), text))
    if distrusted := status.distrusted_peers:
        template = ngettext(
            "{n} peer once sent messages with invalid signatures; everything it sends is now "
            "fully checked. What to do: lichen doctor",
            "{n} peers once sent messages with invalid signatures; everything they send is now "
            "fully checked. What to do: lichen doctor",
            len(distrusted),
        )
        rows.append((_("distrusted"), template.format(n=WORDS.number(len(distrusted)))))
        rows += [("", peer) for peer in distrusted]
    rows += [(_("address"), address) for address in status.addresses]
    if status.proxy:
        rows.append((_("proxy"), status.proxy))
    if status.is_running:
        count = len(status.network.peers)
        rows.append(
            (_("connected"), ngettext("{n} peer", "{n} peers", count).format(n=WORDS.number(count)))
        )
    if status.write_trouble:
        reason = WORDS.translate(phrase_of(status.write_trouble.reason))
        rows.append((_("disk"), _("cannot write to disk: {reason}").format(reason=reason)))
    if damage := status.damage:
        template = _("damaged: {reason}. Repair it with: lichen fsck --heal")
        rows.append((_("disk"), template.format(reason=WORDS.translate(phrase_of(damage)))))
    if publishing := publishing_words(status):
        rows.append((_("publishing"), " ".join(publishing)))
    if status.backups and status.backups.folder:
        from lichen.features.recovery.commands.backups import backup_status_lines  # noqa: PLC0415

        rows.append((_("backup"), " ".join(backup_status_lines(status.backups))))
    if limited := limited_words(status.limited_feeds):
        rows.append((_("disk"), limited))
    if forked := status.forked_feeds:
        template = ngettext(
            "{n} feed; new messages in it are not accepted",
            "{n} feeds; new messages in them are not accepted",
            len(forked),
        )
        rows.append((_("forked"), template.format(n=WORDS.number(len(forked)))))
    return rows


class _ShownFinding(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A finding of the peer or of the command itself, in the language of the terminal."""

    check: str
    verdict: str
    feeds: tuple[str, ...] = ()
    words: str
    remedy: str


@command(
    "doctor",
    examples=(
        "lichen doctor",
        "lichen doctor --redact",
        "lichen doctor --json | jq 'select(.verdict != \"ok\")'",
    ),
)
@click.option(
    "--redact",
    "is_redacted",
    is_flag=True,
    help=_("Leave out ids, addresses and paths, for a public report."),
)
async def doctor_command(session: Session, is_redacted: bool) -> int:
    """Check secret, log, views, network and disk; report problems and how to fix them.

    Exit code 1 if anything failed; warnings do not count.
    """
    from lichen.api.requests.status import RunDoctor  # noqa: PLC0415 (not for whoami)
    from lichen.node.runtime.home import NotForServer  # noqa: PLC0415

    def show(
        check: str, verdict: str, message: str, remedy: str = "", feeds: tuple[str, ...] = ()
    ) -> None:
        if is_redacted:
            directory = session.home.directory
            message, remedy = redact(message, directory), redact(remedy, directory)
            feeds = tuple(redact(feed, directory) for feed in feeds)
        finding = _ShownFinding(
            check=check, verdict=verdict, feeds=feeds, words=message, remedy=remedy
        )
        _show_finding(session.out, finding)

    try:
        session.configured(session.home, lambda warning: show("config", "warn", warning))
        findings = await session.ask(RunDoctor())
    except NotForServer:
        raise  # nothing is wrong with the folder
    except ApiError as error:
        message, hint = error.translate(WORDS)
        show("open", "fail", message, hint)
        return error.exit_code
    for finding in findings:
        cause, remedy = words_and_remedy(finding)
        show(finding.check, finding.verdict, cause, remedy, finding.feeds)
    for problem in broken_commands():
        show("apps", "warn", problem, _("Update the app, or tell its author."))
    if any(finding.verdict == "fail" for finding in findings):
        return Exit.FAILED
    return Exit.DONE


def _show_finding(out: Output, finding: _ShownFinding) -> None:
    if out.is_json:
        out.line_of_json(finding)
        return
    verdict = finding.verdict
    label = out.style(f"{verdict:<4}", _VERDICT_STYLES.get(verdict, "bold"))
    out.text(f"{label}  {finding.check}: {finding.words}")
    if finding.remedy:
        out.text(f"      {finding.remedy}")
    for feed in finding.feeds:
        out.text(f"      {feed}")


_DRIVE = r"(?:[A-Za-z]:[\\/]|\\\\)"
"""The start of a path on Windows: a drive letter or a network share."""
_IDENTIFYING = {
    "<address>": r"\b(?:net|onion|tunnel|wss?|https?|socks5?h?):[^\s,]+",
    "<id>": r"[@%&]?[A-Za-z0-9+/]{43}=(?:\.\w+)?|\bssb:[^\s,]+",
    "<ip>": r"\b\d{1,3}(?:\.\d{1,3}){3}\b|[\da-f:]*::[\w:%]+|(?:[\da-f]{1,4}:){7}[\da-f]{1,4}",
    "<path>": rf"(?<=['(\"])(?:/|{_DRIVE})[^')\"]+|(?<![\w>])/[^\s,:;]*[^\s,:;.]"
    rf"|(?<![\w>]){_DRIVE}(?:[^\\:\n]*(?<! )\\)*(?:[^\s,:;]*[^\s,:;.])?",
}


def redact(value: str, directory: Path) -> str:
    """Return a text with its ids, addresses and paths replaced."""
    # Replace known paths first: they may contain spaces, so no pattern can find their ends.
    known = {directory: "<data>", directory.resolve(): "<data>", config_path(directory): "<config>"}
    for path, label in (*known.items(), *((parent, "<path>") for parent in directory.parents)):
        plain = str(path)
        texts = (plain, shell.quote(plain).strip("'\""), plain.replace("\\", "\\\\"))  # as in repr
        spellings = "|".join(map(re.escape, texts))
        below = "" if path in known else r"(?:[/\\][^\s,:;]*)?"
        if path.name:
            value = re.sub(rf"(?<![\w>+/])(?:{spellings})(?![\w+]){below}", label, value)
    for label, pattern in _IDENTIFYING.items():
        value = re.sub(pattern, label, value)
    return value
