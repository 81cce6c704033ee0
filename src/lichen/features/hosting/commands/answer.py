"""``lichen host answer``: the questions that stop a host and its members from publishing.

A host runs the peers of members who have only a phone. These questions wait for its owner, and
meanwhile the members sign nothing (see ``hosting/hold.py``):

    elsewhere   Was this host restored on another computer? Two copies would fork the feeds.
                The host signs nothing either. After "yes" that stays so, and "no" ends the wait.
    removals    Was anybody removed from a circle after the restored backup? They could read on.
                The host signs nothing for a private group.
                After "yes" the steward repeats the removal; "done" or "no" ends the wait.
"""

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
        pending = await session.ask(api.GetHostQuestion())
    elif answer is None:
        raise usage_error(_("Add your answer: yes or no."))
    else:
        pending = await session.ask(api.AnswerHostQuestion(question, answer))
    # The result is the question that is open now: after an answer, that can be the other one.
    if session.out.is_json or pending.question is None:
        line = _("Done. No question is left.") if answer else _("No question waits for you.")
        session.out.value(pending, line)
    else:
        _print_question(session, pending)


def _print_question(session: Session, pending: api.HostQuestion) -> None:
    """Print an open question, and the commands with which to go on.

    Only ``removals`` comes with circles: their present members, so that the owner can see who
    should not be there. ``is_affirmed`` means that the owner has answered yes already.
    """
    out = session.out
    out.text(WORDS.translate(wording.question_title(pending)))
    for sentence in wording.question_sentences(pending, WORDS):
        out.text(sentence)
    for circle in pending.circles:
        line = _("{circle}, whose steward is {steward}: {members}")
        names = ", ".join(member.name for member in circle.members)
        out.text(line.format(circle=circle.name, steward=circle.steward.name, members=names))
    if not pending.is_affirmed:
        line = _("To answer: lichen host answer {question} yes|no")
        out.info(line.format(question=pending.question))
    elif pending.question == "removals":
        out.info(_("As the steward: lichen circle remove CIRCLE NAME --for-good"))
        out.info(_("When they are off the list: lichen host answer removals done"))
    else:
        out.info(_("If that answer was wrong: lichen host answer elsewhere no"))
