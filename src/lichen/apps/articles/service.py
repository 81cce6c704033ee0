"""The ``articles.`` methods."""

import asyncio
from collections.abc import AsyncIterator

from lichen.apps.articles.reading import find_article, list_articles, read_text
from lichen.apps.articles.writing import publish_article
from lichen.feed.canonical import JsonValue
from lichen.node.app import Call, Method, answer, source
from lichen.node.values import to_json


async def publish(call: Call) -> JsonValue:
    """Publish an article: ``{title, text, summary, people, dryRun}``."""
    return await publish_article(call.peer, call.options())


async def get(call: Call) -> JsonValue:
    """Return ``{article, state, text}`` for ``{id}``; peers are asked for a missing text."""
    article = await find_article(call.peer, call.options().get("id"))
    state, text = await read_text(call.peer, article, asks=True)
    return {"article": to_json(article), "state": state, "text": text}


async def stream(call: Call) -> AsyncIterator[JsonValue]:
    """Stream all articles without their texts, last received first."""
    await call.peer.folded()
    before: int | None = 0
    while before is not None:
        articles, before = await asyncio.to_thread(list_articles, call.peer, before)
        for article in articles:
            yield to_json(article)


METHODS: dict[str, Method] = {
    "articles.publish": answer(publish),
    "articles.get": answer(get, reads="always"),
    "articles.list": source(stream, reads="always"),
}
