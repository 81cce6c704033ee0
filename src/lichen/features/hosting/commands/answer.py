"""``host answer``: the questions for which a host and its members wait."""

import click

from lichen.cli.command import command, usage_error
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.hosting import api, wording
from lichen.features.hosting.commands.terms import EXITS


@command(
    "answer",
    examples=(
        "lichen host answer    # shows the question",
        "lichen host answer elsewhere no",
        "lichen host answer removals yes",
        "lichen host answer removals done",
    ),
    exits=EXITS,
)
@click.argument("question", required=False, type=click.Choice(["elsewhere", "removals"]))
@click.argument("answer", required=False, type=click.Choice(["yes", "no", "done"]))
async def answer_command(
    session: Session, question: api.Question | None, answer: api.Reply | None
) -> None:
    """Show or answer the question that you and your members wait for.

    After an absence, it is whether this Lichen has been set up elsewhere. After a restore, it is
    whether anybody was removed from a circle after the moment that it reaches.
    """
    if question is None:
        asked = await session.ask(api.GetHostQuestion())
    elif answer is None:
        raise usage_error(_("Add your answer: yes or no."))
    else:
        asked = await session.ask(api.AnswerHostQuestion(question, answer))
    if session.out.is_json or asked.question is None:
        line = _("Done. No question is left.") if answer else _("No question waits for you.")
        session.out.value(asked, line)
    else:
        _print_question(session, asked)


def _print_question(session: Session, asked: api.HostQuestion) -> None:
    out = session.out
    out.text(WORDS.translate(wording.question_title(asked)))
    for sentence in wording.question_sentences(asked, WORDS):
        out.text(sentence)
    for circle in asked.circles:
        line = _("{circle}, whose steward is {steward}: {members}")
        names = ", ".join(each.name for each in circle.members)
        out.text(line.format(circle=circle.name, steward=circle.steward.name, members=names))
    if not asked.is_affirmed:
        line = _("To answer: lichen host answer {question} yes|no")
        out.info(line.format(question=asked.question))
    elif asked.question == "removals":
        out.info(_("As the steward: lichen circle remove CIRCLE NAME --for-good"))
        out.info(_("When they are off the list: lichen host answer removals done"))
    else:
        out.info(_("If that answer was wrong: lichen host answer elsewhere no"))
