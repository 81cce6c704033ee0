"""Requests and results of the ``articles.`` methods."""

from typing import Literal

import msgspec

from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.sdk import Json, Published, Request, StreamRequest

State = Literal["here", "asked", "unasked", "large", "unreadable", "deleted"]
"""Whether an article's text can be shown, or why not.

- ``here``: the text is stored and readable.
- ``asked``: it is missing, and was requested from peers.
- ``unasked``: it is missing, and a page has not requested it, as its author is not replicated.
- ``large``: it exceeds the size limit.
- ``unreadable``: the message names no blob, or the blob is not text.
- ``deleted``: the author has deleted the article.
"""


class Article(msgspec.Struct, frozen=True, rename="camel"):
    """An article without its text."""

    id: MsgId
    author: FeedId
    timestamp: float
    """The time that the author claims, but no later than its arrival; in milliseconds since 1970.
    """
    title: str
    summary: str
    content_warning: str
    blob: BlobId | None
    """The file with the Markdown text."""
    thumbnail: BlobId | None
    is_deleted: bool
    is_checked: bool
    """This peer has verified its signature."""


class ArticleText(msgspec.Struct, frozen=True):
    """An article with its text."""

    article: Article
    state: State
    """``here``, or why the text is empty: ``asked`` (requested from peers), ``large``,
    ``unreadable`` or ``deleted``."""
    text: str


class GetArticle(Request[ArticleText]):
    """Return an article with its Markdown. A missing text is requested from peers."""

    METHOD = "articles.get"
    READS = "always"
    id: str


class ListArticles(StreamRequest[Article]):
    """Stream the articles that are neither hidden nor deleted, last received first."""

    METHOD = "articles.list"
    READS = "always"


class PublishedArticle(Published, frozen=True):
    """The result of publishing an article. It is ``already`` if it equals the owner's last one."""

    id: MsgId | None = None
    """The id of the article; absent in a dry run."""


class PublishArticle(Request[PublishedArticle]):
    """Publish a public article. Its text is stored as a blob."""

    METHOD = "articles.publish"
    title: str
    """At most 200 characters."""
    text: str
    """Markdown, at most 256,000 bytes."""
    summary: str = ""
    """At most 500 characters; by default the first words of the text."""
    people: dict[str, str | None] = msgspec.field(default_factory=dict)
    """The feed that each name in the text means; null for nobody."""
    dry_run: bool = False
    recps: Json = None
    """Refused: an article is public."""
