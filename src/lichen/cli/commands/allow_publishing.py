"""``allow-publishing``: end the guard or a pause.

A feed forks for good if two programs publish with its key, or if one has lost messages that it
published. So an imported key cannot publish until two peers have confirmed its newest message, or
until the user types a confirmation that no newer message exists.
"""

import click

from lichen.cli.command import command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.members import member, text_member
from lichen.cli.notices import newest_words, pause_words, publishing_words
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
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
    from lichen.api.pause import SENTENCES, method_for  # noqa: PLC0415 (slow, and not for --help)

    method = method_for(words, WORDS)
    async with session.client() as client:
        if method is not None:
            await client.call(method, words)
        status = await client.call("status")
    reason, is_guarded = text_member(status, "paused", "reason"), member(status, "isGuarded")
    if method is not None and not reason and not is_guarded:
        session.out.value({"isGuarded": False}, _("Publishing is allowed."))
        return
    sentence = WORDS.translate(SENTENCES[reason or "guard"])
    again = shell.join(["lichen", "allow-publishing", *session.named_home]) + f' "{sentence}"'
    if publishing_words(status) and not session.out.is_json:
        back = await session.call("lichen.identityStatus", {"private": True})
        for line in newest_words(member(back, "newest")):
            session.out.info(line)
    if method is None:
        raise usage_error(_("To confirm, type exactly: {words}").format(words=sentence), again)
    raise ApiError(
        Exit.REFUSED.slug, *(pause_words(status) or (publishing_words(status)[0], again))
    )
