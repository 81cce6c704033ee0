"""The questions before a form runs.

They concern a first message, a public one, a private link, an old key and a name from a circle.
The page of a question holds the whole form and sends it again with the answer, so apps need not
know of this. After a no, the form fails as with any other error, and so shows what was typed.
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

PRIVATE_LINK_FIELD = "private-link"
CONSENT_FIELD = "in-public"
FIRST_FIELD = "first-message"
OLD_KEY_FIELD = "old-key"
NAMES_FIELD = "circle-names"
FILES_FIELD = "waiting-files"
FILES_S_MAX = 300
"""How long the files of a form stay in memory while its sender is asked."""

Handle = Callable[[OwnVisit], Awaitable[Answer]]


class FormQuestions:
    """Asks the questions for one listener. A page cannot send files again, so they wait here."""

    def __init__(self) -> None:
        self._files: dict[str, Mapping[str, Upload]] = {}
        self._warned: dict[tuple[FeedId, str], list[FeedId]] = {}

    def take_warning(self, visit: OwnVisit, path: str) -> list[FeedId]:
        """Return, once, the old keys that can read what the form before this page has sent."""
        return self._warned.pop((visit.peer.id, path), [])

    async def answer(self, visit: OwnVisit, path: str, handle: Handle, app: str = "") -> Answer:
        """Handle a form of an app, or warn if it would sign the first message after a return."""
        handle = partial(self._ask_about_names, visit.form, path, handle)
        handle = partial(self._ask_about_old_keys, visit.form, path, handle, app)
        typed = dict(visit.form)
        reply = typed.pop(FIRST_FIELD, None)
        token = typed.pop(FILES_FIELD, "")
        files = self._take(token)
        data = {"typed": typed, "path": path}
        last_reply = typed.get(CONSENT_FIELD, reply)
        inner_reply = typed.get(OLD_KEY_FIELD) or typed.get(NAMES_FIELD)
        goes_on = (last_reply or inner_reply) in ("yes", "new")
        if token and not files and goes_on:
            return _question({**data, "has_lost_files": True})
        uploads = files if files and goes_on else visit.uploads
        sent = replace(visit, form=typed, uploads=uploads)
        if reply != "yes":
            answer, is_refused = await self._try_unwarned(sent, path, handle)
            if not is_refused or "no" in (reply, last_reply):
                return answer
            if warning := await read_first_warning(visit.service):
                return answer if isinstance(answer, Sent) else self._warn(sent, path, warning)
        return _with_reply(await self._ask_about_public(sent, path, handle), reply)

    async def _try_unwarned(
        self, visit: OwnVisit, path: str, handle: Handle
    ) -> tuple[Answer, bool]:
        """Return the answer to a form, and whether it was refused as a first message."""
        with unwarned(visit.service.awaits_first_message) as attempt:
            try:
                answer = await self._ask_about_public(visit, path, handle)
            except ApiError:
                if not attempt.is_refused:
                    raise
                answer = _question({"typed": visit.form, "path": path, "is_declined": True})
        return answer, attempt.is_refused

    def _warn(self, visit: OwnVisit, path: str, warning: list[str]) -> Shown:
        """Return the warning. An outbox that cannot show the page shows its ``fault``."""
        data = {"typed": visit.form, "path": path, "token": self._keep(visit.uploads)}
        return _question({**data, "warning": warning, "fault": UnwarnedError()})

    async def _ask_about_public(self, visit: OwnVisit, path: str, handle: Handle) -> Answer:
        """Handle a form, or ask if it would publish while the public network is off."""
        network = visit.peer.public_network
        typed = dict(visit.form)
        consent = typed.pop(CONSENT_FIELD, None)
        data = {"typed": typed, "path": path}
        is_on = network.is_on()
        if consent == "yes" and not is_on and not visit.peer.status().is_guarded:
            await network.switch(is_on=False)
        may_publish = is_on if consent is None else consent == "yes"
        uploads = visit.uploads
        is_newcomer = network.is_newcomer()
        form = SentForm(visit.service.store)
        try:
            with sent_form(None if may_publish else form):
                sent = replace(visit, form=typed)
                answer = await _ask_about_link(sent, path, handle, consent)
        except NoConsentError:
            answer = _question({**data, "is_declined": True})
        if form.refused and consent is None and not isinstance(answer, Sent):
            return _question({**data, "subject": form.refused, "token": self._keep(uploads)})
        if is_newcomer:
            await network.note_beginning()
        return answer

    async def _ask_about_old_keys(
        self, whole: Mapping[str, str], path: str, handle: Handle, app: str, visit: OwnVisit
    ) -> Answer:
        """Handle a form, or ask if it is for an old key. ``whole`` includes the earlier replies."""
        typed = dict(visit.form)
        reply = typed.pop(OLD_KEY_FIELD, None)
        check = ReaderCheck(visit.for_app(app).peer, anyway=reply == "yes", is_form=True)
        try:
            with checking(check):
                answer = await handle(replace(visit, form=typed))
        except OldKeyError as error:
            if reply == "no":
                raise
            return self._old_key_question(whole, path, visit.uploads, error)
        if check.refusal and reply != "no" and not isinstance(answer, Sent):
            return self._old_key_question(whole, path, visit.uploads, check.refusal)
        if check.warned and isinstance(answer, Moved):
            # So a page that sets no ``sealed_for`` warns too, though only afterwards.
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
        self, whole: Mapping[str, str], path: str, handle: Handle, visit: OwnVisit
    ) -> Answer:
        """Handle a form, or ask if it would publish a name that only private circles know."""
        typed = dict(visit.form)
        is_declined = typed.pop(NAMES_FIELD, None) == "no"
        fields = [name for name, text in typed.items() if "@" in text and not is_feed_id(text)]
        found: dict[str, tuple[Revealed, ...]] = {}
        if fields and not is_declined:
            peer = visit.peer
            typed, found = await asyncio.to_thread(review_form, peer, peer.id, typed, fields)
        unmeant = [name for name in found if not all(each.is_meant for each in found[name])]
        names = OpenNames(visit.service.store, fields if is_declined else unmeant)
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
            # A task that the form has started may publish something else later.
            refused, names.fields = names.fields, set()
        asked = [each for name in found if name in refused for each in found[name]]
        return await self._names_question(whole, path, visit, asked)

    async def _names_question(
        self, form: Mapping[str, str], path: str, visit: OwnVisit, asked: list[Revealed]
    ) -> Shown:
        by_field = {FIELD_PREFIX + each.name: each for each in asked}
        renewed = {NAMES_FIELD, FILES_FIELD, *by_field}
        data = {
            "typed": {name: form[name] for name in form if name not in renewed},
            "path": path,
            "token": self._keep(visit.uploads),
            "revealed": [*by_field.values()],
            "faces": await visit.peer.faces(bearers_of(asked), is_private=True),
        }
        return Shown("web/names_question.html", data, HTTPStatus.FORBIDDEN, is_private=True)

    def _keep(self, uploads: Mapping[str, Upload]) -> str:
        """Keep the files of one form in place of any others, and return their token."""
        if not uploads:
            return ""
        token = draw_once()
        self._budget.release(self._files.clear)
        self._budget.keep(sum(len(each.data) for each in uploads.values()), self._files.clear)
        self._files[token] = dict(uploads)
        asyncio.get_running_loop().call_later(FILES_S_MAX, self._take, token)
        return token

    def _take(self, token: str) -> Mapping[str, Upload]:
        """Return the files with a token, and keep them no longer."""
        files = self._files.get(token, {})
        if files:
            self._budget.release(self._files.clear)
        return files

    @cached_property
    def _budget(self) -> UploadBudget:
        return upload_budget()


def _question(data: Mapping[str, object]) -> Shown:
    return Shown("web/consent.html", data, HTTPStatus.FORBIDDEN, is_private=True)


def _with_reply(answer: Answer, reply: str | None) -> Answer:
    """Let a further question pass on the reply to the warning."""
    if reply and isinstance(answer, Shown):
        return replace(answer, data={**answer.data, "is_warned": True})
    return answer


async def _ask_about_link(
    visit: OwnVisit, path: str, handle: Handle, consent: str | None
) -> Answer:
    """Handle a form, or ask if it would publish a private file's key."""
    guard = visit.service.key_guard
    if visit.form.get(PRIVATE_LINK_FIELD) == "publish":
        guard.allow(consent != "no")  # not revoked after a yes: a post may be signed later
    if PRIVATE_LINK_FIELD in visit.form or visit.uploads or consent == "no":
        return await handle(visit)
    typed = {**visit.form, CONSENT_FIELD: consent} if consent else visit.form
    question = Shown("web/insist.html", {"typed": typed, "path": path}, HTTPStatus.FORBIDDEN)
    before = guard.refusal_count
    try:
        answer = await handle(visit)
    except KeyRefused:
        return question
    return question if isinstance(answer, Shown) and guard.refusal_count > before else answer
