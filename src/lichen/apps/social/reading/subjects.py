"""What a thread is about when its root is no post: a follow, a name, a gathering."""

from itertools import chain

import msgspec

from lichen.apps.social.reading.entries import Entry, read_entry
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.people.abouts import link_of
from lichen.store.records import Records
from lichen.store.views.queries import Page

ABOUT_PAGES = (Page(limit=100), Page(limit=10, newest_first=False))
"""Where a title is looked for: the newest messages about a root, then the first ones, since each
guest of a gathering adds one."""


def person_in(entry: Entry) -> FeedId | None:
    """Return whom a follow, block or name is about."""
    if entry.type not in {"contact", "about"}:
        return None
    subject = link_of(entry.content.get(entry.type))
    return subject if is_feed_id(subject) else None


def later_title(store: Records, root: Entry) -> str:
    """Return the title that the author gave a message in an ``about``, as for a gathering."""
    if root.type in {"post", None} or root.change == "deleted":
        return ""
    abouts = (store.views.by_link(root.key, page, rel="about") for page in ABOUT_PAGES)
    own = (read_entry(each) for each in chain.from_iterable(abouts) if each.feed == root.feed)
    titles = (each.content.get("title") for each in own if each.type == "about")
    return next((title for title in titles if isinstance(title, str) and title), "")


def titled(store: Records, root: Entry) -> Entry:
    """Return a root with its current title in its content."""
    title = later_title(store, root)
    return (
        msgspec.structs.replace(root, content={**root.content, "title": title}) if title else root
    )
