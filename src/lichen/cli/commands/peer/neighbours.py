
import click

from lichen.cli.command import command
from lichen.cli.ids import Names
from lichen.cli.output import Output
from lichen.cli.rendering import failure_words
from lichen.cli.session import Session, count_member, list_member, member, text_member
from lichen.cli.terminal import clean_line
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.words import parse_phrase


async def explain_peers(session: Session) -> None:
    """Print each connection and each candidate with its reason."""
    out = session.out
    async with session.client() as client:
        answer = await client.call("lichen.why")
        links, candidates = list_member(answer, "links"), list_member(answer, "candidates")
        if out.is_json:
            for each in (*links, *candidates):
                assert isinstance(each, dict), "a choice is an object"
                out.line_of_json({name: each[name] for name in each if name != "phrases"})
            return
        if not client.is_live:
            out.words(_("No peer is running here. Next: lichen start"))
            return
        names = Names(client)
        await names.learn(text_member(each, "peer") for each in (*links, *candidates))
    for title, choices in ((_("Current connections"), links), (_("Not connected"), candidates)):
        if choices:
            out.text(out.style(title, "bold"))
            for each in choices:
                _explain(out, each, names)
            out.text("")
    for phrase in list_member(answer, "phrases"):
        out.text(_told(phrase))


def _told(phrase: JsonValue) -> str:
    return WORDS.tell(parse_phrase(phrase) or "")


def _explain(out: Output, choice: JsonValue, names: Names) -> None:
    reason, *carried = map(_told, list_member(choice, "phrases", "words"))
    if member(choice, "why") == "failed" and (error := text_member(choice, "last_error")):
        reason = _("Not connected: {reason}.").format(reason=failure_words(error))
    due_s = member(choice, "next_in_s")
    if member(choice, "is_connected"):
        reason += " " + _("New messages: {count}.").format(count=count_member(choice, "brought"))
    elif isinstance(due_s, int | float) and due_s:
        reason += " " + _("Next attempt in {time}.").format(time=WORDS.duration(max(due_s, 1)))
    name, met = names.name(text_member(choice, "peer")), _told(member(choice, "phrases", "met"))
    out.text(f"  {clean_line(name)}  {out.style(met, 'dim')}")
    for line in filter(None, (reason, " ".join(carried), text_member(choice, "address"))):
        out.text(f"    {clean_line(line)}")


@command("metered", examples=("lichen metered", "lichen metered on", "lichen metered off"))
@click.argument(
    "mode",
    metavar="[on|off]",
    type=click.Choice(("on", "off"), case_sensitive=False),
    required=False,
)
async def metered_command(session: Session, mode: str | None) -> None:
    """Show or set whether your connection is metered; the setting is saved.

    On a metered connection your peer keeps fewer neighbours. That saves data, and new messages take
    a little longer.
    """
    answer = await session.call("lichen.metered", *([] if mode is None else [mode == "on"]))
    session.reconfigure("metered", None if mode is None else mode == "on")
    session.out.value(answer, "on" if member(answer, "is_metered") else "off")
    most = count_member(answer, "dialled_max")
    session.out.words(_("Lichen chooses up to {most} outgoing connections.").format(most=most))
