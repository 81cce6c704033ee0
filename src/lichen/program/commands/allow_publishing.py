"""``allow-publishing``: end the guard or a pause.

A feed forks for good if two programs publish with its key, or if one has lost messages that it
published. So an imported key cannot publish until two peers have confirmed its newest message, or
until the user types a confirmation that no newer message exists.
"""

import click

from lichen.cli.command import command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.notices import pause_words, publishing_words
from lichen.cli.session import Session, is_attended
from lichen.cli.words import WORDS, _
from lichen.features.recovery.commands.newest import newest_message_lines, unheard_lines
from lichen.features.recovery.commands.restore_command import MEMBERS_WAIT
from lichen.node.errors import ApiError
from lichen.system import shell

OVERRIDE_WORDS = _("this key publishes only here and I have its newest message")


@command(
    "allow-publishing",
    examples=(
        f'lichen allow-publishing "{OVERRIDE_WORDS}"',
        'lichen allow-publishing "this is the only copy"',
        'lichen allow-publishing "continue this branch"',
    ),
)
@click.argument("words", required=False, default="")
async def allow_publishing_command(session: Session, words: str) -> None:
    """Allow publishing while it waits or is paused.

    If a newer message of yours exists somewhere, the next one you publish splits your feed for
    good: others keep one half and reject the other. Without a sentence, this shows your newest
    message here. Confirm with one from the examples: the first after a restore or an import, the
    second if the data folder is a copy, the third to go on with this version of a forked feed.
    """
    from lichen.api.pause import SENTENCES, confirmation_for  # noqa: PLC0415 (not for --help)
    from lichen.api.requests.status import GetStatus  # noqa: PLC0415
    from lichen.node.migration.copies import warning_about_others  # noqa: PLC0415

    if warning := warning_about_others(session.home.directory):
        session.out.alert(WORDS.translate(warning))
    is_asked = not words and is_attended(session.out)
    if is_asked:
        words = await _ask_sentence(session)
    confirmation = confirmation_for(words, WORDS)
    async with session.client() as client:
        if confirmation is not None:
            await confirmation.call(client)
        status = await GetStatus().call(client)
    if confirmation is not None and not status.paused and not status.is_guarded:
        waiting = publishing_words(status)  # a host may have a question to answer
        done = _("Your confirmation is saved.") if waiting else _("Publishing is allowed.")
        session.out.value({"isGuarded": False}, done)
        if waiting:
            session.out.alert(" ".join(waiting))
        return
    sentence = WORDS.translate(SENTENCES[status.paused.reason if status.paused else "guard"])
    again = shell.join(["lichen", "allow-publishing", *session.named_home]) + f' "{sentence}"'
    if publishing_words(status) and not (session.out.is_json or is_asked):
        await _show_newest(session)
    if confirmation is None:
        raise usage_error(_("To confirm, type exactly: {words}").format(words=sentence), again)
    message, hint = pause_words(status.paused) or (publishing_words(status)[0], again)
    raise ApiError(Exit.REFUSED.slug, message, hint)


async def _show_newest(session: Session) -> None:
    from lichen.features.recovery.api.comeback import GetIdentityStatus  # noqa: PLC0415

    identity = await session.ask(GetIdentityStatus(private=True))
    warning = unheard_lines(identity.unheard) if identity.unheard else []
    lines = newest_message_lines(identity.newest)
    if identity.newest:  # to compare with what another program shows
        template = _("It is message number {sequence}, with the id {key}")
        lines.append(template.format(sequence=identity.sequence, key=identity.newest.key))
    for line in (*lines, *warning):
        session.out.info(line)
    await _name_host_question(session)


async def _name_host_question(session: Session) -> None:
    """Name a host's open question, which the status shows only after the confirmation."""
    from lichen.features.hosting.api import GetHostQuestion  # noqa: PLC0415 (not for --help)

    if session.home.is_host and (await session.ask(GetHostQuestion())).question:
        session.out.warning(MEMBERS_WAIT)


async def _ask_sentence(session: Session) -> str:
    """Show the newest message and return what is typed. Raises ApiError if a newer one arrives."""
    from lichen.api.pause import SENTENCES  # noqa: PLC0415 (not for --help)
    from lichen.api.requests.status import GetStatus  # noqa: PLC0415
    from lichen.cli.prompt import read_answer  # noqa: PLC0415
    from lichen.features.recovery.api.comeback import GetIdentityStatus  # noqa: PLC0415

    status = await session.ask(GetStatus())
    if not publishing_words(status):
        return ""
    before = await session.ask(GetIdentityStatus())
    await _show_newest(session)
    sentence = WORDS.translate(SENTENCES[status.paused.reason if status.paused else "guard"])
    typed = read_answer(_("To confirm, type exactly: {words}").format(words=sentence) + "\n>")
    if (await session.ask(GetIdentityStatus())).sequence != before.sequence:
        raise ApiError(Exit.REFUSED.slug, _("A newer message of yours has arrived. Check it."))
    return typed
