"""The order of a hosted member's tips over time."""

import asyncio
from typing import Any
from unittest.mock import Mock

from lichen.apps.social.pages import tips
from lichen.sdk import Subscription, words_for
from lichen.sdk.web import Visit


def test_notifications_come_first_and_the_words_return() -> None:
    notes: dict[str, Any] = {}
    peer = Mock(note=notes.get, set_note=notes.__setitem__)
    peer.status.return_value = Mock(is_guarded=False, has_checked_words=False)
    peer.push.subscriptions.return_value = {}

    def on(day: int, origin: str = "https://mill.example", **form: str) -> Visit:
        return Visit(peer, words_for("en"), day * 86_400, form=form, origin=origin, device="Phone")

    async def scene() -> None:
        assert await tips.next_tip(on(1)) is tips.NOTIFY
        assert await tips.next_tip(on(1, "https://mill.local")) is None
        assert await tips.next_tip(on(2, "https://192.168.1.5:8443")) is None
        assert await tips.next_tip(on(2)) is tips.HOSTED_WORDS
        await tips.dismiss_tip(on(2, tip="hosted-words"))
        assert await tips.next_tip(on(2)) is None
        assert await tips.next_tip(on(3)) is tips.NOTIFY
        peer.push.subscriptions.return_value = {"": Subscription("{}", "", "en")}
        assert await tips.next_tip(on(3)) is None
        assert await tips.next_tip(on(9)) is tips.HOSTED_WORDS

    asyncio.run(scene())
