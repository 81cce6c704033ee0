"""The questions that a form's sender must answer before it publishes something risky.

A published message cannot be taken back. So ``application.py`` runs each form through
``FormQuestions.answer``, which nests five checks around it. From the outside in, each with the
field of its reply:

    first-message   the first message after a *return* (a restore or import of the identity): if
                    own messages are still missing, it would split the feed into two versions
    in-public       something unencrypted, while the setting "Public network" is off
    private-link    a public text with the key of a private file or message
    old-key         something encrypted for the old key of a person who has moved to a new
                    identity, which a thief may have
    circle-names    a public text with a name that only private circles know

Nothing is asked in advance. The form runs, and the code that signs or stores refuses it. A page may
catch that error, so each check also looks at a record of the refusal. It then shows a question,
whose page holds the whole form and sends it again with the reply. So apps need not know of this.
After a no, the form runs with the refusal in force, fails as with any other error, and so shows
what was typed.

A page answers with ``Shown`` (a template), ``Moved`` (a redirect) or ``Sent`` (bytes). ``Sent`` is
for a script, which could not show a question, so it is returned as it is.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from functools import cached_property, partial
from http import HTTPStatus

from msgspec.structs import replace

from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.consent import NoConsentError, OpenNames, SentForm, naming, sent_form
from lichen.node.errors import ApiError
from lichen.node.first_message import UnwarnedError, unwarned
from lichen.node.interface.page import Answer, Moved, OwnVisit, Sent, Shown, Upload
from lichen.node.interface.readers import OldKeyError, ReaderCheck
from lichen.node.old_keys import checking
from lichen.node.runtime.feature import read_first_warning
from lichen.node.runtime.key_guard import KeyRefused
from lichen.people.revealing import FIELD_PREFIX, Revealed, bearers_of, review_form
from lichen.web.forms import draw_once
from lichen.web.old_keys import with_new_keys
from lichen.web.upload_budget import UploadBudget, upload_budget

# The fields of the replies. Unless stated, a reply is "yes" or "no".
PRIVATE_LINK_FIELD = "private-link"
"""The reply is "publish" or "change"."""
CONSENT_FIELD = "in-public"
FIRST_FIELD = "first-message"
OLD_KEY_FIELD = "old-key"
"""The reply can also be "new", from a form in which the new keys have replaced the old."""
NAMES_FIELD = "circle-names"
FILES_FIELD = "waiting-files"
"""The field with the token of the files that wait for a reply; see ``FormQuestions._keep``."""
FILES_S_MAX = 300
"""How long the files of a form stay in memory while its sender is asked."""

Handle = Callable[[OwnVisit], Awaitable[Answer]]
"""Runs a form, with the checks that are further inside."""


class FormQuestions:
    """Asks the questions for one listener. A page cannot send files again, so they wait here."""

    def __init__(self) -> None:
        self._files: dict[str, Mapping[str, Upload]] = {}
        """The files of the latest form with files that awaits a reply, by their token."""
        self._warned: dict[tuple[FeedId, str], list[FeedId]] = {}
        """The old keys that can read what a form has sent, by its sender and the next page.

        Only the latest such form is remembered.
        """

    def take_warning(self, visit: OwnVisit, path: str) -> list[FeedId]:
        """Return, once, the old keys that can read what the form before this page has sent."""
        return self._warned.pop((visit.peer.id, path), [])

    async def answer(self, visit: OwnVisit, path: str, handle: Handle, app: str = "") -> Answer:
        """Return the answer of a form of the app named ``app``, or a question to its sender.

        ``handle`` runs the form's page, and ``path`` is where a question sends the form again. The
        outermost check, for a first message, is here.
        """
        handle = partial(self._ask_about_names, visit.form, path, handle)
        handle = partial(self._ask_about_old_keys, visit.form, path, handle, app)
        typed = dict(visit.form)
        reply = typed.pop(FIRST_FIELD, None)
        token = typed.pop(FILES_FIELD, "")
        files = self._take(token)
        data = {"typed": typed, "path": path}
        # Whether the waiting files are used depends on the reply about publishing, or else on that
        # to the warning, or else on that to an inner check.
        last_reply = typed.get(CONSENT_FIELD, reply)
        inner_reply = typed.get(OLD_KEY_FIELD) or typed.get(NAMES_FIELD)
        has_agreed = (last_reply or inner_reply) in ("yes", "new")
        # The files have expired or made room for others. The form must not be published without
        # them.
        if token and not files and has_agreed:
            return _question({**data, "has_lost_files": True})
        uploads = files if files and has_agreed else visit.uploads
        form_visit = replace(visit, form=typed, uploads=uploads)
        if reply != "yes":
            answer, is_refused = await self._try_unwarned(form_visit, path, handle)
            # After a no, the answer is the page's own error, and nothing more is asked.
            if not is_refused or "no" in (reply, last_reply):
                return answer
            if warning := await read_first_warning(visit.service):
                return answer if isinstance(answer, Sent) else self._warn(form_visit, path, warning)
        # The sender has accepted the warning, or there is nothing to warn of.
        return _with_reply(await self._ask_about_public(form_visit, path, handle), reply)

    async def _try_unwarned(
        self, visit: OwnVisit, path: str, handle: Handle
    ) -> tuple[Answer, bool]:
        """Run a form without letting it sign a first message.

        Return its answer, and whether it has tried to sign one.
        """
        with unwarned(visit.service.awaits_first_message) as attempt:
            try:
                answer = await self._ask_about_public(visit, path, handle)
            except ApiError:
                if not attempt.is_refused:
                    raise
                answer = _question({"typed": visit.form, "path": path, "is_declined": True})
        return answer, attempt.is_refused

    def _warn(self, visit: OwnVisit, path: str, warning: list[str]) -> Shown:
        """Return the page that warns of a first message.

        A browser's outbox, which sends forms in the background, cannot show it, and shows its
        ``fault`` instead.
        """
        data = {"typed": visit.form, "path": path, "token": self._keep(visit.uploads)}
        return _question({**data, "warning": warning, "fault": UnwarnedError()})

    async def _ask_about_public(self, visit: OwnVisit, path: str, handle: Handle) -> Answer:
        """Handle a form, or ask if it would publish while the public network is off."""
        network = visit.peer.public_network
        typed = dict(visit.form)
        consent = typed.pop(CONSENT_FIELD, None)
        data = {"typed": typed, "path": path}
        is_on = network.is_on()
        # An unencrypted message would turn the network on, so the choice "off" is saved first. It
        # is saved as a message, which cannot be signed while the own feed is *guarded*, as after a
        # restore.
        if consent == "yes" and not is_on and not visit.peer.status().is_guarded:
            await network.switch(is_on=False)
        # A no holds even if the network has been switched on since the question.
        may_publish = is_on if consent is None else consent == "yes"
        uploads = visit.uploads
        is_newcomer = network.is_newcomer()
        restriction = SentForm(visit.service.store)
        try:
            with sent_form(None if may_publish else restriction):
                form_visit = replace(visit, form=typed)
                answer = await _ask_about_link(form_visit, path, handle, consent)
        except NoConsentError:
            answer = _question({**data, "is_declined": True})
        if restriction.refused and consent is None and not isinstance(answer, Sent):
            return _question({**data, "subject": restriction.refused, "token": self._keep(uploads)})
        # If a newcomer's form has made them a member of a private circle, the network is turned
        # off.
        if is_newcomer:
            await network.note_beginning()
        return answer

    async def _ask_about_old_keys(
        self, whole_form: Mapping[str, str], path: str, handle: Handle, app: str, visit: OwnVisit
    ) -> Answer:
        """Handle a form, or ask if it is for an old key.

        ``whole_form`` still has the replies to the outer checks, which have removed them from
        ``visit``. The question sends them again, so that none is asked twice.
        """
        typed = dict(visit.form)
        reply = typed.pop(OLD_KEY_FIELD, None)
        check = ReaderCheck(visit.for_app(app).peer, anyway=reply == "yes", is_form=True)
        try:
            with checking(check):
                answer = await handle(replace(visit, form=typed))
        except OldKeyError as error:
            if reply == "no":
                raise
            return self._old_key_question(whole_form, path, visit.uploads, error)
        if check.refusal and reply != "no" and not isinstance(answer, Sent):
            return self._old_key_question(whole_form, path, visit.uploads, check.refusal)
        if check.warned and isinstance(answer, Moved):
            # Some forms are let through with a warning, such as a message to an existing group. The
            # next page shows it, in case the form's own page has not done so in advance.
            self._warned = {(visit.peer.id, answer.to.partition("#")[0]): [*check.warned]}
        return answer

    def _old_key_question(
        self, form: Mapping[str, str], path: str, uploads: Mapping[str, Upload], error: OldKeyError
    ) -> Shown:
        typed = {name: form[name] for name in form if name not in (OLD_KEY_FIELD, FILES_FIELD)}
        data = {
            "typed": typed,
            "renewed": with_new_keys(typed, path, error),
            "path": path,
            "token": self._keep(uploads),
            "moves": error.moves,
            "is_note": error.purpose == "note",
            "fault": error,
        }
        return Shown("web/old_key_question.html", data, HTTPStatus.FORBIDDEN, is_private=True)

    async def _ask_about_names(
        self, whole_form: Mapping[str, str], path: str, handle: Handle, visit: OwnVisit
    ) -> Answer:
        """Handle a form, or ask if it would publish a name that only private circles know.

        See ``_ask_about_old_keys`` for ``whole_form``.
        """
        typed = dict(visit.form)
        is_declined = typed.pop(NAMES_FIELD, None) == "no"
        # A name is mentioned as "@name". A feed id also begins with "@".
        mention_fields = [
            name for name, text in typed.items() if "@" in text and not is_feed_id(text)
        ]
        revealed_by_field: dict[str, tuple[Revealed, ...]] = {}
        if mention_fields and not is_declined:
            peer = visit.peer
            # This also applies the sender's replies about single names to the texts.
            typed, revealed_by_field = await asyncio.to_thread(
                review_form, peer, peer.id, typed, mention_fields
            )
        unconfirmed = [
            name
            for name, revealed_names in revealed_by_field.items()
            if not all(revealed.is_meant for revealed in revealed_names)
        ]
        # While any field is open, a public message is refused. A private one is not.
        names = OpenNames(visit.service.store, mention_fields if is_declined else unconfirmed)
        try:
            with naming(names):
                answer = await handle(replace(visit, form=typed))
        except NoConsentError:
            if is_declined or not names.is_refused:
                raise
        else:
            if is_declined or not names.is_refused or isinstance(answer, Sent):
                return answer
        finally:
            # The page may have closed fields that it has reviewed itself. The rest are closed here,
            # because a task that the form has started may publish something else later.
            open_fields = names.fields
            names.fields = set()
        to_confirm = [
            revealed
            for name in revealed_by_field
            if name in open_fields
            for revealed in revealed_by_field[name]
        ]
        return await self._names_question(whole_form, path, visit, to_confirm)

    async def _names_question(
        self, form: Mapping[str, str], path: str, visit: OwnVisit, to_confirm: list[Revealed]
    ) -> Shown:
        """Return the question about names.

        It has a field for each, which replaces an earlier reply.
        """
        by_field = {FIELD_PREFIX + revealed.name: revealed for revealed in to_confirm}
        replaced_fields = {NAMES_FIELD, FILES_FIELD, *by_field}
        data = {
            "typed": {name: form[name] for name in form if name not in replaced_fields},
            "path": path,
            "token": self._keep(visit.uploads),
            "revealed": [*by_field.values()],
            "faces": await visit.peer.faces(bearers_of(to_confirm), is_private=True),
        }
        return Shown("web/names_question.html", data, HTTPStatus.FORBIDDEN, is_private=True)

    def _keep(self, uploads: Mapping[str, Upload]) -> str:
        """Keep the files of one form in place of any others; return their token, or "" for none.

        The budget for uploads may drop them early, to make room for those of another listener.
        """
        if not uploads:
            return ""
        token = draw_once()
        # The budget calls ``clear`` to drop the files, and knows them by that function.
        self._budget.release(self._files.clear)
        self._budget.keep(sum(len(upload.data) for upload in uploads.values()), self._files.clear)
        self._files[token] = dict(uploads)
        asyncio.get_running_loop().call_later(FILES_S_MAX, self._take, token)
        return token

    def _take(self, token: str) -> Mapping[str, Upload]:
        """Return the files with a token, and keep them no longer. Empty if they are gone."""
        files = self._files.get(token, {})
        if files:
            self._budget.release(self._files.clear)
        return files

    @cached_property
    def _budget(self) -> UploadBudget:
        """The budget is held here, since it is discarded when nothing refers to it."""
        return upload_budget()


def _question(data: Mapping[str, object]) -> Shown:
    """Return the page of the outer two questions, or of their outcome; ``data`` decides which."""
    return Shown("web/consent.html", data, HTTPStatus.FORBIDDEN, is_private=True)


def _with_reply(answer: Answer, reply: str | None) -> Answer:
    """Let a further question send the reply to the warning again, so that it is not repeated."""
    if reply and isinstance(answer, Shown):
        return replace(answer, data={**answer.data, "is_warned": True})
    return answer


async def _ask_about_link(
    visit: OwnVisit, path: str, handle: Handle, consent: str | None
) -> Answer:
    """Handle a form, or ask if it would publish a private file's key."""
    guard = visit.service.key_guard
    if visit.form.get(PRIVATE_LINK_FIELD) == "publish":
        # A no to the question about publishing withdraws the permission. After a yes it is not
        # withdrawn when the form ends, since a post may be signed later.
        guard.allow(consent != "no")
    # Nothing is asked if the sender has already replied or declined, or if the form has files,
    # which this question does not keep. A key that is not allowed then fails the form.
    if PRIVATE_LINK_FIELD in visit.form or visit.uploads or consent == "no":
        return await handle(visit)
    # The reply about publishing is sent again, so that it is not asked for twice.
    typed = {**visit.form, CONSENT_FIELD: consent} if consent else visit.form
    question = Shown("web/insist.html", {"typed": typed, "path": path}, HTTPStatus.FORBIDDEN)
    refusals_before = guard.refusal_count
    try:
        answer = await handle(visit)
    except KeyRefused:
        return question
    has_caught_refusal = isinstance(answer, Shown) and guard.refusal_count > refusals_before
    return question if has_caught_refusal else answer
