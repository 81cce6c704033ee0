"""``shares``: give shares of the key to friends, check them, answer a request, and come back.

The secret key is split into *shares*, one for each of some *friends* (mutual follows), who are then
the *keepers*. Any ``threshold`` of the shares give the key back. The commands belong to three
situations:

- ``give``, ``drill``: the owner sends the shares, and checks that the keepers can open them.
- ``ask``, ``collect``: somebody who has lost their key makes a request, and adds the answers.
- ``answer``: a keeper encrypts their share for such a request.

Requests and answers are texts that travel by any channel, and neither proves who wrote it. So the
person reads six words of the request's hash to each keeper, and confirms the id that the answers
give. The request's one-off key and the answers stay in a file of the data folder (``RequestFile``).

Shares are made and opened in this process, with the secret file. No method of the peer's API
handles one in clear. See ``docs/guides/shares.md``.
"""

import sys
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.api.requests.messages import PublishMany
from lichen.cli.command import DATA_EXITS, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, PERSON, Names, resolve_id
from lichen.cli.prompt import hidden_input
from lichen.cli.session import Session
from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _
from lichen.features.recovery.api import shares as api
from lichen.features.recovery.commands.comeback import (
    YES,
    confirm_identity,
    finish_import,
    take_identity,
)
from lichen.features.recovery.commands.words import own_identity
from lichen.features.recovery.host_warning import host_warnings
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.texts import find_encoding
from lichen.node.errors import ApiError, cannot_read
from lichen.node.later import later
from lichen.node.values import to_json

if TYPE_CHECKING:
    from lichen.api.requests import status as status_api
    from lichen.features.recovery import comeback, share_messages, share_requests, shares
else:
    status_api = later("lichen.api.requests.status")
    comeback = later("lichen.features.recovery.comeback")
    share_messages = later("lichen.features.recovery.share_messages")
    share_requests = later("lichen.features.recovery.share_requests")
    shares = later("lichen.features.recovery.shares")

TEXT_BYTES_MAX = 1 << 20
"""The most that is read from a file or a pipe, which may hold a whole saved mail."""
_FILE = click.argument("file", required=False, type=click.Path(path_type=Path))
_EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.WRONG_KEY)


@command("status", examples=("lichen shares status", "lichen shares status --json"))
async def status_command(session: Session) -> None:
    """Show which friends have confirmed your shares, and whose shares you keep."""
    async with session.client() as client:
        state = await api.GetShares().call(client)
        names = Names(client)
        keepers = state.given.keepers if state.given else []
        await names.learn(
            [*(keeper.id for keeper in keepers), *(kept.owner for kept in state.kept)]
        )
    # ``given`` is the newest set of the owner's shares. ``kept`` are those held here for others.
    given = state.given
    lines = [WORDS.translate(given.describe()) if given else _("You have not given any shares.")]
    for keeper in keepers:
        lines.append(f"  {names.name(keeper.id)}: {WORDS.translate(shares.STATES[keeper.state])}")
        if keeper.answered_at:
            lines[-1] += (
                f" ({_('Last answer: {time}').format(time=WORDS.moment(keeper.answered_at))})"
            )
    # For an owner who runs the peers of others: enough shares open those accounts too.
    if given:
        lines += map(WORDS.translate, host_warnings(session.home))
    if state.kept:
        lines.append(_("Shares that you keep"))
        lines += [f"  {names.name(kept.owner)}" for kept in state.kept]
    # ``state.kept`` also has the encrypted shares themselves, which are not printed.
    kept_rows: JsonValue = [
        {"owner": kept.owner, "hasMoved": kept.has_moved} for kept in state.kept
    ]
    session.out.value({"given": to_json(given), "kept": kept_rows}, "\n".join(lines))


@command("give", examples=("lichen shares give ada ben cem dora eli --threshold 3",), exits=_EXITS)
@click.argument("friends", nargs=-1, required=True)
@click.option(
    "--threshold",
    type=int,
    metavar="N",
    help=_("How many friends are needed. Without it, more than half."),
)
@click.option("--yes", is_flag=True, help=_("Do not ask."))
async def give_command(
    session: Session, friends: tuple[str, ...], threshold: int | None, yes: bool
) -> None:
    """Give each of these friends a share of your key, in a private message."""
    identity = await own_identity(session)
    out = session.out
    async with session.client() as client:
        # With ``PERSON``, the name of somebody whose move was accepted means their new key.
        ids = [FeedId(await resolve_id(client, friend, PERSON)) for friend in friends]
        state = await api.GetShares().call(client)
        # A friend who is named twice gets one share.
        keepers = list(dict.fromkeys(ids))
        names = Names(client)
        await names.learn(keepers)
    # This also refuses keepers who are no friends, and too few or too many of them.
    threshold = share_messages.choose_threshold(keepers, state.friends, threshold)
    lines = [_("Any {count} of these friends can bring you back:").format(count=threshold)]
    lines += [f"  {names.name(keeper)}" for keeper in keepers]
    lines += map(WORDS.translate, [*share_messages.WARNINGS, *host_warnings(session.home)])
    # Even ``--quiet`` must not hide what the owner is asked about. ``warning`` ignores it.
    show = out.info if yes else out.warning
    show("\n".join(lines))
    _require_agreement(session, _("Give the shares?"), _("Nothing was published."), is_agreed=yes)
    contents = share_messages.make_shares(identity, keepers, threshold)
    await session.ask(PublishMany(contents))
    done = _("The shares are given. To check that they arrive: lichen shares drill")
    out.value({"threshold": threshold, "keepers": [*keepers]}, done)


@command("drill", examples=("lichen shares drill",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
async def drill_command(session: Session) -> None:
    """Ask your friends to prove that they can open their shares. No share is revealed.

    Their peers answer by themselves when they are online. A friend is asked at most every three
    days, and not while a question is open.
    """
    drill = await session.ask(api.StartDrill())
    template = _("Friends asked: {count}. To see who has answered: lichen shares status")
    session.out.value(drill, template.format(count=len(drill.asked)))


@command(
    "answer",
    examples=("lichen shares answer ada", "lichen shares answer ada request.txt"),
    exits=_EXITS,
)
@click.argument("friend")
@_FILE
@click.option("--yes", is_flag=True, help=_("Confirm that you have compared the six words."))
async def answer_command(session: Session, friend: str, file: Path | None, yes: bool) -> None:
    """Answer the request of a friend who has lost their key, and print the text to send back.

    The request is read from FILE, from a pipe, or as you paste it.
    """
    from lichen.node.runtime.keyring import Keyring  # noqa: PLC0415 (slow, and not for --help)

    keyring = Keyring(await own_identity(session), b"")  # only to decrypt, so no network key
    out = session.out
    async with session.client() as client:
        # Not ``PERSON``: the share belongs to the old key, even if its owner has moved since.
        owner = await resolve_id(client, friend, FEED)
        state = await api.GetShares().call(client)
        names = Names(client)
        await names.learn([owner])
    # The share may be encrypted for an identity from which the keeper has moved since.
    keyring.add_earlier(state.earlier_keys)
    kept = next((kept for kept in state.kept if kept.owner == owner), None)
    if kept is None:
        message = _("You keep no share of {name}.").format(name=names.name(owner))
        raise ApiError(Exit.NOT_FOUND.slug, message)
    request = share_requests.ShareRequest.parse(_read_text(session, file))
    # The friend seems to have a new identity, so somebody else may be after the old key.
    if kept.has_moved:
        out.alert(WORDS.translate(share_requests.MOVED))
    # ``alert`` shows even with ``--quiet`` or ``--json``.
    out.alert(f"{WORDS.translate(share_requests.IMPOSTOR)}\n  {' '.join(request.words)}")
    question = _("Has {name} read these six words to you?").format(name=names.name(owner))
    _require_agreement(session, question, _("No answer was made."), is_agreed=yes)
    text = request.answer(keyring, kept, state.name)
    out.value({"owner": owner, "words": [*request.words], "answer": text}, text)


@command("ask", examples=("lichen shares ask", "lichen shares ask --cancel"))
@click.option("--cancel", is_flag=True, help=_("Erase the request and its answers."))
async def ask_command(session: Session, cancel: bool) -> None:
    """Print the request to send to your friends after you have lost your key.

    Nothing is published. The request stays the same until you are back, or cancel it.
    """
    from lichen.node.runtime.home import identity_exists, make_private_directory  # noqa: PLC0415 (slow)

    home = session.home
    out = session.out
    # The folder may not exist yet, and the request's file is as secret as a key.
    make_private_directory(home.directory)
    if cancel:
        share_requests.RequestFile(home).erase()
        out.value({"request": None}, _("The answers are erased, and later ones cannot be opened."))
        return
    # The recovered key could not replace an identity that has messages here, so refuse at once.
    # Without a secret file, the status is not asked for, since that would create an identity.
    if home.secret.exists() and (await session.ask(status_api.GetStatus())).own_sequence:
        raise identity_exists(home)
    request = share_requests.RequestFile(home).open()
    out.value({"request": request.text, "words": [*request.words]}, request.text)
    out.flush()
    out.info(_("Send this text to each friend, by mail or any messenger."))
    out.info(_("Then call or meet each friend, and read these six words to them."))
    out.info(f"  {' '.join(request.words)}")
    out.info(_("For each answer, run: lichen shares collect"))


@command(
    "collect",
    examples=("lichen shares collect", "lichen shares collect answer.txt"),
    exits=(*_EXITS, Exit.PARTLY_DONE),
)
@_FILE
@click.option("--id", "expected", metavar="ID", help=_("Accept only the identity with this id."))
@YES
async def collect_command(
    session: Session, file: Path | None, expected: str | None, is_confirmed: bool
) -> Exit:
    """Add a friend's answer to your request, and import your identity once there are enough.

    The answer is read from FILE, from a pipe, or as you paste it. An empty text adds nothing.
    The exit code is 3 while answers are missing.
    """
    request_file = share_requests.RequestFile(session.home)
    out = session.out
    if request_file.request is None:
        raise ApiError(
            Exit.NOT_FOUND.slug,
            _("No request is open."),
            _("Make a request") + ": lichen shares ask",
        )
    try:
        if (text := _read_text(session, file)).strip():
            request_file.add(text)
    except ApiError as error:
        # "Unchanged" means that this answer was added before.
        if error.slug != Exit.UNCHANGED.slug:
            raise
        out.alert(error.translate(WORDS)[0])  # go on, so that the same command can be repeated
    # The answers are grouped by the id that they name. Whoever sees the request can answer with an
    # identity of their own, so with several ids, the owner must choose by ``--id``.
    collected = [
        answers for answers in request_file.collected() if expected in (None, answers.owner)
    ]
    for answers in collected:
        out.info(f"{answers.owner} {safe_line(answers.name, 60)}")
        for helper in answers.helpers:
            problem = f": {WORDS.translate(helper.fault)}" if helper.fault else ""
            name = safe_line(helper.name, 60) or _("Somebody")
            out.info(f"  {helper.number}. {name}{problem}")
        out.info(WORDS.translate(answers.describe()))
    if len(collected) > 1:
        out.alert(f"{WORDS.translate(share_requests.MIXED)} (--id ID)")
    # ``identity`` is None until the answers are enough to give the key.
    if len(collected) != 1 or (identity := collected[0].identity) is None:
        progress_rows: list[JsonValue] = [
            {"id": answers.owner, "count": answers.count, "threshold": answers.threshold}
            for answers in collected
        ]
        out.value({"collected": progress_rows}, _("For each answer, run: lichen shares collect"))
        return Exit.PARTLY_DONE
    await confirm_identity(session, identity.id, is_confirmed=is_confirmed)
    # The folder's identity may be *guarded*: restored, with messages that have yet to come back, so
    # that it only looks unused. The owner has just confirmed, so it is replaced all the same.
    await take_identity(session, comeback.Arrival(identity), replaces_guarded=True)
    # The answers give the key, so they must not stay. If the import was refused above, they do, and
    # the command can be repeated.
    request_file.erase()
    await finish_import(session, identity.id)
    return Exit.DONE


def _require_agreement(session: Session, question: str, refusal: str, *, is_agreed: bool) -> None:
    """Raise ApiError with ``refusal`` unless the user says yes, or did with ``--yes``."""
    if not (is_agreed or session.out.confirm(question)):
        # The hint is for a run in which nobody could be asked. Otherwise the user has said no.
        hint = _("To confirm without being asked, add: --yes")
        raise ApiError(Exit.REFUSED.slug, refusal, "" if session.out.can_ask() else hint)


def _read_text(session: Session, file: Path | None) -> str:
    """Return a request or an answer from a file, a pipe or a hidden prompt. Raises ApiError."""
    if file is not None and file != Path("-"):
        try:
            with file.open("rb") as opened:
                return _decode(opened.read(TEXT_BYTES_MAX))
        except OSError as error:
            raise cannot_read(file, error) from error
    if not sys.stdin.isatty():
        return _decode(sys.stdin.buffer.read(TEXT_BYTES_MAX))
    with hidden_input() as ask:
        line = ask(_("Paste the text; it stays hidden. An empty line ends:"))
        text = line
        while line.strip():
            line = ask("…")
            text += line
    return text


def _decode(data: bytes) -> str:
    """Decode a request or an answer. Only their ASCII counts, so other characters may be lost."""
    return data.decode(find_encoding(data), "replace")


shares_command = command_group(
    "shares",
    _("Let friends keep shares of your key."),
    status_command,
    give_command,
    drill_command,
    answer_command,
    ask_command,
    collect_command,
    default="status",
)
