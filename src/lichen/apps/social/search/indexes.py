"""Where a question is asked: among public messages, or with ``is:private`` among private ones."""

from collections.abc import Callable

import msgspec

from lichen.apps.social.reading.entries import Entry, read_entry
from lichen.apps.social.search.view import PrivateSearchView, SearchView
from lichen.node.private.messages import PrivateMessages
from lichen.store.log import Stored
from lichen.store.views.queries import Views


class Index(msgspec.Struct, frozen=True):
    """The file that holds an index, its view, and how a message that it finds is read."""

    views: Views
    view: type[SearchView] = SearchView
    read: Callable[[Stored], Entry] = read_entry


def private_index(private: PrivateMessages) -> Index:
    """Return the index of private posts. Raises ApiError beside another command."""

    def read(stored: Stored) -> Entry:
        opened = private.get(stored.key)
        return read_entry(stored, None if opened is None else opened.content)

    return Index(private.views, PrivateSearchView, read)
