"""How an item, a form from a browser's outbox, reaches the signing of its messages.

A browser keeps unsent messages and answers in its *outbox*, and sends each *item* again until it
gets a result. An item must still be published only once. So its messages are stored in one
transaction with a *receipt*, by which ``web/items.py`` recognises a repeat.

The web app runs the form within ``sent_item``, and signing finds the item with ``pending_item``.
The form's first publication then leaves the receipt, so no page has to recognise a repeat. A form
that has several messages must publish them together, since a repeat does not run the form again.
What the peer adds by itself runs within ``sent_item(None)``, and leaves no receipt.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.node.first_message import UnwarnedError
from lichen.store.errors import ContentRefused
from lichen.store.log.item_receipts import ItemLabel, ItemReceipt


class NotYetError(ApiError):
    """A refusal that ends by itself, so that an outbox tries again."""


class OvertakenError(ApiError):
    """The refusal of an item that would replace an answer which its sender has not seen."""


class Item(msgspec.Struct):
    """An item while its form is carried out."""

    author: FeedId
    label: ItemLabel
    """The item's id, the id of its outbox, and its number in that outbox."""
    receipts: Mapping[str, ItemReceipt]
    """The receipts of earlier items, by item id."""
    replaces: str | None = None
    """For an answer to a poll, the id of the own answer that the browser showed at the tap.

    Empty if it showed none. None if the form did not say, which allows replacing any answer.
    """
    is_running: bool = True
    """False once the block of ``sent_item`` has ended."""
    is_published: bool = False
    obstacle: ApiError | None = None
    """Why the peer could not sign, through no fault of the item. The outbox then tries later."""

    def may_replace(self, latest: MsgId | None) -> bool:
        """Return whether this item may replace ``latest``, the sender's newest answer, if any.

        It may if the sender had seen that answer, or gave it earlier in the same outbox. Otherwise
        a tap that has waited in an outbox would replace a newer answer from elsewhere.
        """
        if self.replaces is None or latest is None or self.replaces == latest:
            return True
        label = self.label
        return any(
            receipt.key == latest
            and receipt.outbox == label.outbox
            and receipt.number < label.number
            for receipt in self.receipts.values()
        )


_ITEM: ContextVar[Item | None] = ContextVar("item", default=None)


@contextmanager
def sent_item(item: Item | None) -> Iterator[None]:
    """Run a block for an item, or for none. Tasks that outlive the block are no part of it."""
    token = _ITEM.set(item)
    try:
        yield
    finally:
        _ITEM.reset(token)
        if item is not None:
            item.is_running = False


def pending_item(author: FeedId) -> Item | None:
    """Return the running task's item; None if there is none, or it is published already.

    A host runs the peers of several authors in one process, so the item must be that of ``author``.
    """
    item = _ITEM.get()
    is_pending = item and item.author == author and item.is_running and not item.is_published
    return item if is_pending else None


@contextmanager
def noting_obstacle(item: Item | None) -> Iterator[None]:
    """Record why a block could not sign for an item, whatever its page makes of the error."""
    try:
        yield
    except UnwarnedError:
        raise  # the sender has to accept a warning, so trying later would not help
    except ApiError as error:
        # A refused content, such as one that is too long, is the item's own fault.
        if item is not None and not isinstance(error.__cause__, ContentRefused):
            item.obstacle = error
        raise
