"""The only way to the store's ``publish``. It collects the facts, and applies ``rules.py``.

Two different messages with one sequence *fork* a feed, which ends it for good. So a key must not
sign while it may have signed elsewhere. The *guard* blocks signing after a restore or an import,
until two peers or the owner confirm the newest own message. The *pause* blocks it in a copied data
folder, or after a fork. A *duty* is what background work signs on the owner's behalf. Further facts
come from each registered ``Source``, such as a host that runs this peer for a member.

``Service`` publishes in two steps. ``prepare`` lets the sources catch up, which may wait, and
``sign`` decides again. Nothing is awaited between that last decision and the call of the store, so
no task can change a fact in between. The store's writer checks the guard and the pause once more.
The other methods let pages and background work ask without signing.
"""

import asyncio
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING

from msgspec.structs import replace

from lichen.feed.formats.sealing import OwnContent
from lichen.feed.message import Message
from lichen.node.errors import ApiError, from_store_error
from lichen.node.runtime.automatic import is_automatic
from lichen.node.runtime.home import retirement_of
from lichen.node.runtime.loops import note_signing
from lichen.node.signing import rules
from lichen.node.signing.rules import Facts, Reason, Request, why_not_sign
from lichen.node.signing.source import Source
from lichen.store.errors import PublishGuarded
from lichen.store.log.item_receipts import ItemLabel
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.runtime.context import Context

GUARD_REMEDY = N_(
    "Connect to people who know you, or decide yourself on the page Publishing or with: "
    "lichen allow-publishing"
)
DUTY_REFUSED = N_("Lichen publishes nothing by itself until you confirm: lichen allow-publishing")


class Gate:
    """Signs for one peer, or says why not."""

    def __init__(self, context: "Context") -> None:
        self.is_handing_over = False
        """The directory is about to get another identity, so this one must publish no more."""
        self._context = context
        self._sources: list[Source] = []
        self._writes: set[asyncio.Future[list[Message]]] = set()
        """The publications that have passed the gate, and that the store has not finished."""

    def register(self, source: Source) -> None:
        """Consult a source from now on. That is possible before the peer opens."""
        self._sources.append(source)

    # Signing

    async def prepare(self, texts: Sequence[OwnContent]) -> Request:
        """Refresh the sources, and return the request for ``sign``. Raises ApiError."""
        self.refuse_if_stopped()
        request = Request(
            is_duty=is_automatic(),
            is_requested=self._context.shell.automatic.is_requested(),
            # A letter is encrypted for a group, and a function may make one.
            is_for_group=not all(isinstance(text, bytes) for text in texts),
        )
        for source in self._sources:
            request = await source.refresh(request)
        facts = self.facts()
        if facts.repeats_removal:  # otherwise the texts need not be parsed
            request = replace(request, is_about_members=all(map(rules.is_about_members, texts)))
        self._refuse(why_not_sign(facts, request))
        return request

    def sign(
        self, texts: Sequence[OwnContent], request: Request, label: ItemLabel | None
    ) -> asyncio.Future[list[Message]]:
        """Decide, and hand the texts to the store. Raises ApiError; the future, ``StoreError``.

        ``label`` identifies the item of a browser's outbox that the texts come from, if any. Its
        receipt is written with the messages, so that a repeated item is not published twice.
        """
        self._refuse(why_not_sign(self.facts(), request))
        return self._write(texts, float(int(time.time() * 1000)), label)

    def sign_first(self, texts: Sequence[bytes], now_ms: float) -> asyncio.Future[list[Message]]:
        """Like ``sign``, for the first messages of a new key, before the core has started.

        The owner has just moved to that key. The core's facts, such as the guard, keep their
        defaults.
        """
        self._refuse(why_not_sign(self._with_other_facts(Facts()), Request(is_for_group=False)))
        return self._write(texts, now_ms, None)

    def _write(
        self, texts: Sequence[OwnContent], now_ms: float, label: ItemLabel | None
    ) -> asyncio.Future[list[Message]]:
        identity = self._context.keyring.identity
        written = asyncio.wrap_future(self._context.store.publish(texts, identity, now_ms, label))
        note_signing(written)  # a background loop that fails is restarted only after this write
        self._writes.add(written)
        written.add_done_callback(self._writes.discard)
        return written

    async def wait_written(self) -> None:
        """Wait until all that has passed the gate is durable or has failed."""
        if self._writes:
            await asyncio.wait(self._writes)

    async def note_confirmation(self) -> None:
        """Tell the sources of the owner's confirmation that their key publishes only here."""
        for source in self._sources:
            await source.on_confirmation()

    # Asking

    def facts(self) -> Facts:
        """Return the facts as they are now, without a refresh."""
        shell = self._context.shell
        core_facts = Facts(is_guarded=shell.is_guarded, awaits_owner=shell.automatic.awaits_owner)
        return self._with_other_facts(core_facts)

    def _with_other_facts(self, core_facts: Facts) -> Facts:
        """Add the facts of the data folder and of the sources to those of the core."""
        facts = replace(
            core_facts,
            is_retired=self._context.root_home.is_retired,
            is_paused=self._context.store.pause is not None,
            is_handing_over=self.is_handing_over,
        )
        for source in self._sources:
            facts = source.add_facts(facts)
        return facts

    def reason(self) -> Reason | None:
        """Return why a person could not write to a circle now, or None if they could."""
        return why_not_sign(self.facts(), Request())

    def reason_for_duties(self, *, is_requested: bool = False) -> Reason | None:
        """Return why background work could not sign now, or None if it could.

        It asks about a circle's minutes, which a steward may sign while their other messages wait.
        ``is_requested`` is that of ``Request``.
        """
        request = Request(is_duty=True, is_requested=is_requested, is_about_members=True)
        return why_not_sign(self.facts(), request)

    def stops_caller(self) -> bool:
        """Return whether the running task need not try to publish.

        Background work is stopped by any ``reason_for_duties``, and a person only by a reason that
        holds for any message.
        """
        if not is_automatic():
            return self.reason() in rules.CERTAIN
        is_requested = self._context.shell.automatic.is_requested()
        return self.reason_for_duties(is_requested=is_requested) is not None

    # Refusing

    def refuse_if_stopped(self) -> None:
        """Raise ApiError for a reason that holds for any message."""
        if (reason := self.reason()) in rules.CERTAIN:
            self._refuse(reason)

    def refuse_if_handing_over(self) -> None:
        """Raise ApiError if the identity is about to change, or has left this folder."""
        if self._context.root_home.is_retired:
            self._refuse(Reason.RETIRED)
        if self.is_handing_over:
            self._refuse(Reason.HANDING_OVER)

    def _refuse(self, reason: Reason | None) -> None:
        if reason is not None:
            raise self.explain(reason)

    def explain(self, reason: Reason) -> ApiError:
        """Return a new error that says what a reason means, and what ends it."""
        for source in self._sources:
            if error := source.explain(reason):
                return error
        context = self._context
        match reason:
            case Reason.RETIRED if error := retirement_of(context.root_home):
                return error
            case Reason.PAUSED if pause := context.store.pause:
                error = from_store_error(pause)
                if context.settings.hosted:  # the hint is a command, which a member cannot run
                    error.hint = ""
                return error
            case Reason.GUARDED:
                return ApiError("refused", PublishGuarded().message, GUARD_REMEDY)
            case Reason.HANDING_OVER:
                return ApiError("refused", N_("Lichen is restarting with another identity."))
            case Reason.AWAITS_OWNER:
                return ApiError("refused", DUTY_REFUSED)
            case _:  # such as a pause that another thread has just ended
                return ApiError("refused", N_("Publishing is paused."))
