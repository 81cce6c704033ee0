"""``help`` on commands and on general topics, and ``version``."""

from collections.abc import Callable

import click

from lichen.cli import settings
from lichen.cli.command import command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.grammar import without_list_verb
from lichen.cli.group import LichenGroup
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue
from lichen.version import __version__
from lichen.words import LANGUAGES, PSEUDO

IDS_TEXT = _(
    "Wherever a command asks for an ID, you can use any of these:\n\n  the full id         "
    "@8UlX9WN1N2KH1/AG51DHf3aERsLI07lTazhE8bhxDmM=.ed25519\n  its beginning       @8UlX9W  or  "
    "8UlX9W, if nothing else begins like that\n  a name              @anna, as you or others "
    "named somebody\n  an ssb: URI         ssb:message/classic/...\n  a link with an id   as "
    "copied from another program\n\n@ marks people (feeds), % marks messages. If more than one "
    "matches, the command fails and lists the\ncandidates (exit code 2); if nothing matches, "
    "it fails, too (exit code 4).\n"
)


def _exit_codes(out: Output) -> None:
    if not out.is_json:
        out.text(
            _("Every command ends with one of these; treat an unknown code as a failure.") + "\n"
        )
    for code in Exit:
        value: JsonValue = {"code": int(code), "error": code.slug, "words": code.words}
        out.value(value, f"{int(code):>4}  {code.slug:<14} {code.words}")


def _ids(out: Output) -> None:
    text = IDS_TEXT + _("For yourself, write: me") + "\n"
    out.value({"topic": "ids", "text": text}, text.rstrip())


def _settings(out: Output) -> None:
    if not out.is_json:
        out.text(
            _(
                "An option takes precedence over its variable; it can also be placed before the "
                "command."
            )
            + "\n"
            + _("Both take precedence over the config file. See: lichen config list --origin")
            + "\n"
        )
    for setting in settings.START:
        value: JsonValue = {
            "name": setting.name,
            "flag": setting.flag,
            "variable": setting.variable,
            "words": setting.help,
        }
        out.value(value, f"  {setting.flag:<14} {setting.variable:<19} {setting.help}")
    if not out.is_json:
        languages = ", ".join(code for code in LANGUAGES if code != PSEUDO)
        template = _("The language; by default, that of the system. One of: {languages}")
        out.text(f"  {'':<14} {'LICHEN_LANGUAGE':<19} {template.format(languages=languages)}")


TOPICS: dict[str, Callable[[Output], None]] = {
    "exit-codes": _exit_codes,
    "ids": _ids,
    "settings": _settings,
}


@command(
    "help",
    examples=("lichen help --all", "lichen help circle create", "lichen help exit-codes"),
    exits=(),
    sets=(),
)
@click.argument("topic", nargs=-1)
@click.option("-a", "--all", "is_all", is_flag=True, help=_("List every command and option."))
def help_command(session: Session, topic: tuple[str, ...], is_all: bool) -> None:
    """Explain a command, or one of the topics exit-codes, ids, settings."""
    if len(topic) == 1 and topic[0] in TOPICS:
        TOPICS[topic[0]](session.out)
        return
    context = click.get_current_context().find_root()
    target: click.Command = context.command
    for name in without_list_verb(list(topic)):
        inner = target.get_command(context, name) if isinstance(target, click.Group) else None
        if inner is None:
            raise usage_error(
                _("There is no command or topic {name}.").format(name=" ".join(topic)),
                _("Topics: {topics}").format(topics=", ".join(TOPICS)),
            )
        context = click.Context(inner, info_name=name, parent=context)
        target = inner
    if is_all and isinstance(target, LichenGroup):
        text = target.full_help(context)
    else:
        text = target.get_help(context)
    session.out.value({"topic": " ".join(topic), "text": text}, text)


@command("version", examples=("lichen version",), exits=(), sets=())
def version_command(session: Session) -> None:
    """Print the version."""
    session.out.value({"version": __version__}, f"lichen {__version__}")
