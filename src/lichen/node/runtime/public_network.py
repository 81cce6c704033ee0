"""The setting "Public network", and the name of somebody who has published nothing readable.

Some people use Lichen only in private circles, and must not publish by accident. While the setting
is off, pages hide what is public, and a web form publishes nothing *readable* (unencrypted) until
its sender has agreed. ``node/consent.py`` has that rule, and ``PublicNetwork.publish`` applies it.

The first of these decides the setting:

    a private fact                         the owner's choice, which returns with their feed
    the setting in local.db                a copy of the fact, or a note that they began in private
    a readable own message                 on
    hosted, or named in a private circle   off
    otherwise                              on

A *fact* is an encrypted message from the owner to themselves. It is written before the first
readable message, which would otherwise turn the network on wherever the feed is restored.

A newcomer's name is kept in local.db (``unsigned_name``), since they may yet begin in private. If
they begin in public instead, it is published before their first readable message.

While the own feed is *guarded*, as after a restore, some of it may still be missing.
"""

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

from lichen.feed.canonical import JsonValue
from lichen.feed.formats import ContentError
from lichen.feed.formats.publishable import is_private
from lichen.feed.formats.sealing import Sequel
from lichen.feed.message import Message, Reason
from lichen.node.consent import Subject, lacks_consent, require_consent
from lichen.node.errors import ApiError
from lichen.node.items import noting_obstacle, pending_item, sent_item
from lichen.node.runtime.context import UNSIGNED_NAME, Context
from lichen.node.runtime.key_guard import Content
from lichen.people.abouts import encode_name
from lichen.store.errors import StoreError

if TYPE_CHECKING:
    from lichen.node.interface.circles import Circles
    from lichen.node.private.facts import Facts
    from lichen.node.private.groups import Groups

SETTING = "public-network"
"""The name of the setting, and the kind of the fact."""
SCAN_BYTES = 1 << 16
"""How much of the own feed is read at a time in the search for a readable message."""


class PublicNetwork:
    """Whether one person uses the public network. Reading is allowed from any thread."""

    def __init__(
        self, context: Context, facts: "Facts", circles: "Circles", groups: "Groups"
    ) -> None:
        self._context = context
        self._facts = facts
        self._circles = circles
        self._groups = groups
        self._facts_version: int | None = None
        """The facts' counter of changes when the fact was last copied to local.db."""
        self._scanned_sequence = 0
        """How far the own feed has been searched for a readable message."""
        self._has_readable = False

    # The setting

    def is_on(self) -> bool:
        """Return whether forms publish without asking, and pages offer what is public."""
        context = self._context
        with suppress(StoreError):  # the page that reports the damage must still render
            if (choice := self._saved_choice()) is not None:
                return choice
            if self.has_readable():
                return True
            if not context.settings.hosted and self._is_named_in_private():
                if not context.shell.is_guarded:  # else readable messages may still return
                    context.store.local.set_setting(SETTING, False)
                return False
        return not context.settings.hosted

    async def switch(self, *, is_on: bool) -> None:
        """Save the owner's choice as a fact, unless it is saved already. Raises ApiError."""
        await self._facts.set(SETTING, "", is_on)
        self._context.store.local.set_setting(SETTING, is_on)

    def is_undecided(self) -> bool:
        """Return whether the owner has begun neither in public nor with a private circle."""
        is_feed_complete = not self._context.shell.is_guarded
        return (
            is_feed_complete
            and self.is_on()
            and self._saved_choice() is None
            and not self.has_readable()
        )

    def is_newcomer(self) -> bool:
        """Return whether the owner is undecided, and has an unpublished name or no message."""
        context = self._context
        is_new = context.unsigned_name or not context.store.log.received(context.keyring.id)
        return bool(is_new) and self.is_undecided()

    @contextmanager
    def joining(self, *, is_private: bool) -> Iterator[None]:
        """Turn the network off during a block in which a newcomer joins a private circle.

        It stays off, unless the block raises ApiError. The owner is then undecided again.
        """
        local = self._context.store.local
        begins_in_private = is_private and self.is_newcomer()
        if begins_in_private:
            local.set_setting(SETTING, False)
        try:
            yield
        except ApiError:
            if begins_in_private:
                local.set_setting(SETTING, None)
            raise

    async def note_beginning(self) -> None:
        """Turn the network off if a newcomer's form has made them a member of a private circle.

        The web app calls it after each form of a newcomer.
        """
        context = self._context
        with suppress(ApiError, StoreError):  # the form itself has succeeded
            if context.store.log.received(context.keyring.id) and self.is_undecided():
                await self._circles.folded()
                if any(circle.group for circle in await asyncio.to_thread(self._circles.joined)):
                    await self.switch(is_on=False)

    def has_readable(self) -> bool:
        """Return whether the own feed has an unencrypted message. Each is read once in a run."""
        log = self._context.store.log
        own = self._context.keyring.id
        while not self._has_readable and self._scanned_sequence < (last := log.received(own)):
            run = log.run(own, self._scanned_sequence + 1, last, SCAN_BYTES)
            # An encrypted content is a string, and a readable one is an object.
            if any(b'"content":{' in stored.data for stored in run):
                self._has_readable = True
            self._scanned_sequence = run[-1].sequence if run else last
        return self._has_readable

    def _saved_choice(self) -> bool | None:
        """Return the setting in local.db after updating it from the fact; None if it is unset."""
        local = self._context.store.local
        changes = self._facts.changes()
        if changes is not None and changes != self._facts_version:
            with suppress(StoreError):  # the copy holds while private.db is rebuilt
                fact = self._facts.get(SETTING, "")
                if isinstance(fact, bool) and fact != local.setting(SETTING):
                    local.set_setting(SETTING, fact)
                self._facts_version = changes
        choice = local.setting(SETTING)
        return choice if isinstance(choice, bool) else None

    def _is_named_in_private(self) -> bool:
        """Return whether the owner has introduced themselves, or is hosted, in a private circle.

        Call ``has_readable`` first. If that has scanned nothing, the own feed is empty and names no
        circle.
        """
        own = self._context.keyring.id
        circles = self._circles.of(own) if self._scanned_sequence else []
        return any(
            circle.group and (own in circle.introductions or own in circle.hosted)
            for circle in circles
        )

    # The name

    async def keep_name(self, name: str) -> None:
        """Name the owner on this machine and in their private circles, but not in public.

        Raises ApiError.
        """
        context = self._context
        circles = self._circles
        context.store.local.set_setting(UNSIGNED_NAME, {context.keyring.id: name})
        async with circles.lock:
            await circles.folded()
            for circle in await asyncio.to_thread(circles.joined):
                await circles.introduce(circle, name)
            await circles.folded()

    # Publishing

    def require_consent(self, subject: Subject = "message") -> None:
        """Make a form ask now about what would be published later. Raises ApiError.

        ``subject`` chooses the wording of the question. Outside a form, nobody is asked.
        """
        require_consent(self._context.store, subject)

    async def publish(self, contents: Sequence[Content]) -> list[Message]:
        """Publish contents, unless they come from a form that has to ask first. Raises ApiError."""
        readable = [
            content for content in contents if isinstance(content, dict) and not is_private(content)
        ]
        if readable:
            self.require_consent("follow" if readable[0].get("following") else "message")
            # The form may be an item of a browser's outbox, which counts as sent with its first
            # publication. That must not be a preparatory message, but if one fails, the item has to
            # learn why.
            with noting_obstacle(pending_item(self._context.keyring.id)), sent_item(None):
                await self._prepare_readable(readable)
        elif lacks_consent(self._context.store):
            return await self._publish_encrypted(contents)
        return await self._groups.seal_and_publish(contents)

    async def _publish_encrypted(self, contents: Sequence[Content]) -> list[Message]:
        """Publish for a caller who may publish nothing readable, and check the sequels too.

        A sequel makes its content from the messages signed before it, in the store's writer thread.
        Only ``ContentError`` rejects a batch there, so the resulting error is replaced by the
        request for consent.
        """
        is_readable = False

        def checked(sequel: Sequel[JsonValue], signed: Sequence[Message]) -> JsonValue:
            nonlocal is_readable
            content = sequel(signed)
            is_readable = isinstance(content, dict) and not is_private(content)
            if is_readable:
                raise ContentError(Reason.CONTENT)
            return content

        try:
            return await self._groups.seal_and_publish(
                [
                    partial(checked, content) if callable(content) else content
                    for content in contents
                ]
            )
        except ApiError:
            if is_readable:
                self.require_consent()
            raise

    async def _prepare_readable(self, contents: Sequence[dict[str, JsonValue]]) -> None:
        """Publish what has to precede the first readable message.

        That is the fact if the network is off. For an undecided owner it is the unpublished name,
        unless ``contents`` name the owner themselves.
        """
        context = self._context
        own = context.keyring.id
        local = context.store.local
        if not context.unsigned_name and local.setting(SETTING) is not False:
            return
        # Two publications at once must not both write the preparatory message.
        async with context.lock(SETTING):
            if self.has_readable():
                return
            await self._circles.folded()
            if not self.is_on():
                await self.switch(is_on=False)
            elif (name := context.unsigned_name) and self.is_undecided():
                if not any(
                    content.get("about") == own and "name" in content for content in contents
                ):
                    await self._groups.seal_and_publish([encode_name(own, name)])
                local.set_setting(UNSIGNED_NAME, None)
