"""Requests and results of the ``articles.`` methods."""

from typing import Literal

import msgspec

from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.sdk import Json, Request, StreamRequest

State = Literal["here", "asked", "unasked", "large", "unreadable", "deleted"]
"""Whether the text can be shown, or why not."""


class Article(msgspec.Struct, frozen=True, rename="camel"):
    """An article without its text."""

    id: MsgId
    author: FeedId
    timestamp: float
    title: str
    summary: str
    content_warning: str
    blob: BlobId | None
    thumbnail: BlobId | None
    is_deleted: bool
    is_checked: bool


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


class Published(msgspec.Struct, frozen=True, omit_defaults=True):
    """The outcome of publishing an article."""

    id: MsgId | None = None
    """The id of the article; absent in a dry run."""
    message: dict[str, Json] | None = None
    """The new message."""
    already: bool = False
    """It equals the owner's last article, so nothing was published."""
    content: dict[str, Json] | None = None
    """In a dry run, the content; ``people`` and ``unknown`` are then as for ``social.post``."""
    people: list[Json] | None = None
    unknown: list[str] | None = None


class PublishArticle(Request[Published]):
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
