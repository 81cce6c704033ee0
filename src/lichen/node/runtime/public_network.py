"""The setting "Public network", and the name of somebody who has published nothing readable.

The first of these decides:

    a private fact               the owner's choice, which returns with their feed
    the setting in local.db      a copy of the fact, or the note that the owner began in private
    a readable own message       on
    a host, or a private name    off
    otherwise                    on

The fact is written before the first readable message, which would otherwise turn the network on
wherever the feed is restored.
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


class PublicNetwork:
    """Whether one person uses the public network. Reading is allowed from any thread."""

    def __init__(
        self, context: Context, facts: "Facts", circles: "Circles", groups: "Groups"
    ) -> None:
        self._context = context
        self._facts = facts
        self._circles = circles
        self._groups = groups
        self._facts_read: int | None = None
        self._scanned = 0
        self._has_readable = False

    # The setting

    def is_on(self) -> bool:
        """Return whether forms publish without asking, and pages offer what is public."""
        context = self._context
        with suppress(StoreError):  # the page that reports the damage must still render
            if (choice := self._choice()) is not None:
                return choice
            if self.has_readable():
                return True
            if not context.settings.hosted and self._is_named_in_private():
                if not context.shell.is_guarded:  # else readable messages may still return
                    context.store.local.set_setting(SETTING, False)
                return False
        return not context.settings.hosted

    async def switch(self, *, is_on: bool) -> None:
        """Save the owner's choice in their feed, unless it is there. Raises ApiError."""
        await self._facts.set(SETTING, "", is_on)
        self._context.store.local.set_setting(SETTING, is_on)

    def is_undecided(self) -> bool:
        """Return whether the owner has begun neither in public nor with a private circle."""
        is_whole = not self._context.shell.is_guarded
        return is_whole and self.is_on() and self._choice() is None and not self.has_readable()

    def is_newcomer(self) -> bool:
        """Return whether the owner is undecided, and came from the welcome or has no message."""
        context = self._context
        is_new = context.unsigned_name or not context.store.log.received(context.keyring.id)
        return bool(is_new) and self.is_undecided()

    @contextmanager
    def joining(self, *, is_private: bool) -> Iterator[None]:
        """Turn the network off for a newcomer who joins a private circle, unless that fails."""
        local = self._context.store.local
        begins = is_private and self.is_newcomer()
        if begins:
            local.set_setting(SETTING, False)
        try:
            yield
        except ApiError:
            if begins:
                local.set_setting(SETTING, None)
            raise

    async def note_beginning(self) -> None:
        """Turn the network off if a newcomer's form has made them a member of a private circle."""
        context = self._context
        with suppress(ApiError, StoreError):  # the form itself has succeeded
            if context.store.log.received(context.keyring.id) and self.is_undecided():
                await self._circles.folded()
                if any(each.group for each in await asyncio.to_thread(self._circles.joined)):
                    await self.switch(is_on=False)

    def has_readable(self) -> bool:
        """Return whether the own feed has an unencrypted message. Each is read once in a run."""
        log = self._context.store.log
        own = self._context.keyring.id
        while not self._has_readable and self._scanned < (last := log.received(own)):
            run = log.run(own, self._scanned + 1, last, SCAN_BYTES)
            if any(b'"content":{' in each.data for each in run):
                self._has_readable = True
            self._scanned = run[-1].sequence if run else last
        return self._has_readable

    def _choice(self) -> bool | None:
        local = self._context.store.local
        changes = self._facts.changes()
        if changes is not None and changes != self._facts_read:
            with suppress(StoreError):  # the copy holds while private.db is rebuilt
                fact = self._facts.get(SETTING, "")
                if isinstance(fact, bool) and fact != local.setting(SETTING):
                    local.set_setting(SETTING, fact)
                self._facts_read = changes
        choice = local.setting(SETTING)
        return choice if isinstance(choice, bool) else None

    def _is_named_in_private(self) -> bool:
        own = self._context.keyring.id
        known = self._circles.of(own) if self._scanned else []
        return any(e.group and (own in e.introductions or own in e.hosted) for e in known)

    # The name

    async def keep_name(self, name: str) -> None:
        """Name the owner on this machine and in their private circles. Raises ApiError."""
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
        """Make a form ask now about what would be published later. Raises ApiError."""
        require_consent(self._context.store, subject)

    async def publish(self, contents: Sequence[Content]) -> list[Message]:
        """Publish contents, unless they come from a form that has to ask first. Raises ApiError."""
        readable = [each for each in contents if isinstance(each, dict) and not is_private(each)]
        if readable:
            self.require_consent("follow" if readable[0].get("following") else "message")
            with noting_obstacle(pending_item(self._context.keyring.id)), sent_item(None):
                await self._prepare_readable(readable)
        elif lacks_consent(self._context.store):
            return await self._publish_encrypted(contents)
        return await self._groups.seal_and_publish(contents)

    async def _publish_encrypted(self, contents: Sequence[Content]) -> list[Message]:
        """Check sequels too. They run in the writer's thread, where only ``ContentError`` works."""
        is_readable = False

        def checked(sequel: Sequel[JsonValue], made: Sequence[Message]) -> JsonValue:
            nonlocal is_readable
            content = sequel(made)
            is_readable = isinstance(content, dict) and not is_private(content)
            if is_readable:
                raise ContentError(Reason.CONTENT)
            return content

        try:
            return await self._groups.seal_and_publish(
                [partial(checked, each) if callable(each) else each for each in contents]
            )
        except ApiError:
            if is_readable:
                self.require_consent()
            raise

    async def _prepare_readable(self, contents: Sequence[dict[str, JsonValue]]) -> None:
        """Precede the first readable message with the choice if it is off, or else the name."""
        context = self._context
        own = context.keyring.id
        local = context.store.local
        if not context.unsigned_name and local.setting(SETTING) is not False:
            return
        async with context.lock(SETTING):
            if self.has_readable():
                return
            await self._circles.folded()
            if not self.is_on():
                await self.switch(is_on=False)
            elif (name := context.unsigned_name) and self.is_undecided():
                if not any(each.get("about") == own and "name" in each for each in contents):
                    await self._groups.seal_and_publish([encode_name(own, name)])
                local.set_setting(UNSIGNED_NAME, None)
