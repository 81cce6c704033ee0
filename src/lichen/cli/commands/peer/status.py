"""``whoami``, ``status`` and ``doctor``: the identity and state of the peer."""

import re
from pathlib import Path

import click

from lichen.cli.command import command
from lichen.cli.config import config_path
from lichen.cli.exits import Exit
from lichen.cli.members import (
    count_member,
    list_member,
    member,
    number_member,
    text_member,
    with_counts,
)
from lichen.cli.notices import format_backlog, format_indexing, phrase_member, publishing_words
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.tree import broken_commands
from lichen.cli.words import WORDS, _, ngettext
from lichen.features.maintenance.commands.storage import limited_words
from lichen.features.reach.commands import print_rows, reach_rows
from lichen.features.recovery.commands.backups import backup_words
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.system import shell
from lichen.words import phrase_of

_VERDICT_STYLES = {"ok": "green", "warn": "yellow", "fail": "red"}


@command("whoami", examples=("lichen whoami", "lichen whoami --json | jq -r .id"))
async def whoami_command(session: Session) -> None:
    """Print your feed id. It is public: give it to people who want to follow you."""
    answer = await session.call("whoami")
    session.out.value(answer, text_member(answer, "id"))


@command("status", examples=("lichen status", "lichen status --json | jq .messages"))
async def status_command(session: Session) -> None:
    """Show a summary of identity, log, addresses and connections."""
    async with session.client() as client:
        answer = await client.call("status")
        if session.out.is_json:
            session.out.line_of_json(answer)
            return
        ways = await reach_rows(client, member(answer, "reach"))
    print_rows(session.out, _status_rows(answer))
    if ways:
        session.out.text("")
        print_rows(session.out, ways)
    if not member(answer, "isRunning"):
        session.out.info(_("No peer is running here. Next: lichen start"))


def _status_rows(answer: JsonValue) -> list[tuple[str, str]]:
    words = _("messages {messages}, feeds {feeds}, of your own {own}")
    rows = [
        (_("identity"), text_member(answer, "id")),
        (_("directory"), text_member(answer, "directory")),
        (_("log"), with_counts(words, answer, own=count_member(answer, "ownSequence"))),
        (_("hops"), str(int(number_member(answer, "hops")))),
    ]
    if receiving := member(answer, "receiving"):
        rows.append((_("received"), format_backlog(receiving)))
    behind = member(answer, "folding")
    if behind is not None:
        rows.append((_("indexed"), format_indexing(behind)))
    waiting = int(number_member(answer, "unaudited"))
    if waiting:
        rate = round(number_member(answer, "audit", "rate"))
        words = ngettext(
            "{n} message still to be checked; {rate} per second",
            "{n} messages still to be checked; {rate} per second",
            waiting,
        )
        text = words.format(n=WORDS.number(waiting), rate=WORDS.number(rate))
        if left_s := number_member(answer, "audit", "left_s"):
            text += ". " + _("About {left} left.").format(left=WORDS.duration(left_s))
        rows.append((_("signatures"), text))
    if doubted := list_member(answer, "distrustedPeers"):
        words = ngettext(
            "{n} peer once sent messages with invalid signatures; everything it sends is now "
            "fully checked. What to do: lichen doctor",
            "{n} peers once sent messages with invalid signatures; everything they send is now "
            "fully checked. What to do: lichen doctor",
            len(doubted),
        )
        rows.append((_("distrusted"), words.format(n=WORDS.number(len(doubted)))))
        rows += [("", str(peer)) for peer in doubted]
    rows += [(_("address"), str(address)) for address in list_member(answer, "addresses")]
    if member(answer, "proxy"):
        rows.append((_("proxy"), text_member(answer, "proxy")))
    if member(answer, "isRunning"):
        count = len(list_member(answer, "network", "peers"))
        rows.append(
            (_("connected"), ngettext("{n} peer", "{n} peers", count).format(n=WORDS.number(count)))
        )
    if member(answer, "writeTrouble"):
        reason = WORDS.translate(phrase_of(text_member(answer, "writeTrouble", "reason")))
        rows.append((_("disk"), _("cannot write to disk: {reason}").format(reason=reason)))
    damage = text_member(answer, "damage")
    if damage:
        words = _("damaged: {reason}. Repair it with: lichen fsck --heal")
        rows.append((_("disk"), words.format(reason=WORDS.translate(phrase_of(damage)))))
    if publishing := publishing_words(answer):
        rows.append((_("publishing"), " ".join(publishing)))
    if member(answer, "backups", "folder"):
        rows.append((_("backup"), " ".join(backup_words(member(answer, "backups")))))
    if limited := limited_words(answer):
        rows.append((_("disk"), limited))
    if forked := list_member(answer, "forkedFeeds"):
        words = ngettext(
            "{n} feed; new messages in it are not accepted",
            "{n} feeds; new messages in them are not accepted",
            len(forked),
        )
        rows.append((_("forked"), words.format(n=WORDS.number(len(forked)))))
    return rows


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

    def show(finding: JsonValue) -> None:
        _show_finding(
            session.out, redact(finding, session.home.directory) if is_redacted else finding
        )

    def warn(words: str) -> None:
        show({"check": "config", "verdict": "warn", "words": words, "remedy": ""})

    try:
        session.configured(session.home, warn)
        answer = await session.call("lichen.doctor")
    except ApiError as error:
        message, hint = error.translate(WORDS)
        show({"check": "open", "verdict": "fail", "words": message, "remedy": hint})
        return error.exit_code
    findings = list_member(answer)
    for finding in findings:
        show(_translate(finding))
    for problem in broken_commands():
        remedy = _("Update the app, or tell its author.")
        show({"check": "apps", "verdict": "warn", "words": problem, "remedy": remedy})
    if any(text_member(finding, "verdict") == "fail" for finding in findings):
        return Exit.FAILED
    return Exit.DONE


def _translate(finding: JsonValue) -> JsonValue:
    """Return a finding in the language of the terminal."""
    return {
        "check": text_member(finding, "check"),
        "verdict": text_member(finding, "verdict"),
        **({"feeds": member(finding, "feeds")} if member(finding, "feeds") else {}),
        "words": phrase_member(finding, "words"),
        "remedy": phrase_member(finding, "remedy"),
    }


def _show_finding(out: Output, finding: JsonValue) -> None:
    if out.is_json:
        out.line_of_json(finding)
        return
    verdict = text_member(finding, "verdict")
    shown = out.style(f"{verdict:<4}", _VERDICT_STYLES.get(verdict, "bold"))
    out.text(f"{shown}  {text_member(finding, 'check')}: {text_member(finding, 'words')}")
    remedy = text_member(finding, "remedy")
    if remedy:
        out.text(f"      {remedy}")
    for feed in list_member(finding, "feeds"):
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


def redact(value: JsonValue, directory: Path) -> JsonValue:
    """Return a value with ids, addresses and paths replaced in all its texts."""
    if isinstance(value, dict):
        return {name: redact(each, directory) for name, each in value.items()}
    if isinstance(value, list):
        return [redact(each, directory) for each in value]
    if not isinstance(value, str):
        return value
    # Replace known paths first: they may contain spaces, so no pattern can find their ends.
    known = {directory: "<data>", directory.resolve(): "<data>", config_path(directory): "<config>"}
    for path, label in (*known.items(), *((above, "<path>") for above in directory.parents)):
        plain = str(path)
        texts = (plain, shell.quote(plain).strip("'\""), plain.replace("\\", "\\\\"))  # as in repr
        spellings = "|".join(map(re.escape, texts))
        below = "" if path in known else r"(?:[/\\][^\s,:;]*)?"
        if path.name:
            value = re.sub(rf"(?<![\w>+/])(?:{spellings})(?![\w+]){below}", label, value)
    for label, pattern in _IDENTIFYING.items():
        value = re.sub(pattern, label, value)
    return value
