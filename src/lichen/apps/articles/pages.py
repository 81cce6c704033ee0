"""The pages to list, read and write articles."""

import asyncio
from collections.abc import Mapping

from lichen.apps.articles.api import PublishArticle
from lichen.apps.articles.service import (
    cause_of,
    find_article,
    list_articles,
    publish_article,
    read_text,
)
from lichen.feed.canonical import JsonValue
from lichen.sdk import ApiError, network_of
from lichen.sdk.web import (
    Answer,
    FormState,
    Moved,
    Page,
    Shown,
    TextForm,
    Visit,
    Watch,
    everyday,
    message_at,
    query_number,
    segment_of,
)

WRITE = "/articles/write"


def path_of(key: str) -> str:
    """Return the path of an article's page."""
    return f"/articles/{segment_of(key)}"


async def show_articles(visit: Visit) -> Answer:
    """List articles; with ``?hidden`` also the hidden ones, and why they are."""
    peer = visit.peer
    before = query_number(visit, "before")
    shows_hidden = "hidden" in visit.query
    await peer.folded()
    found, older = await asyncio.to_thread(list_articles, peer, before, shows_hidden=shows_hidden)
    network = network_of(peer, peer.id)
    causes = {each.id: why for each in found if (why := cause_of(network, each))}
    named = {feed for why in causes.values() for feed in why.named}
    data = {
        "articles": found,
        "older": older,
        "causes": causes,
        "shows_hidden": shows_hidden,
        "may_hide": bool(network.hidden or network.choices.words),
        "faces": await peer.faces(named.union(each.author for each in found), is_private=False),
    }
    return Shown("articles/all.html", data)


async def show_article(visit: Visit) -> Answer:
    """Show an article. ``?anyway`` also fetches a stranger's text and shows a hidden one."""
    peer = visit.peer
    asks = "anyway" in visit.query
    article = await find_article(peer, message_at(visit))
    cause = cause_of(network_of(peer, peer.id), article)
    faces = await peer.faces([article.author, *(cause.named if cause else ())], is_private=False)
    if cause and cause.feed and not asks:
        return Shown("articles/hidden.html", {"cause": cause, "faces": faces})
    state, text = await read_text(peer, article, asks=asks)
    data = {"article": article, "state": state, "text": text, "cause": cause, "faces": faces}
    return Shown("articles/one.html", data)


async def watch_text(visit: Visit) -> JsonValue:
    """Return whether the text of an article is still missing, as a version."""
    try:
        blob = (await find_article(visit.peer, visit.query.get("id"))).blob
    except ApiError:
        blob = None
    return {"version": "waiting" if blob and visit.peer.blobs.size(blob) is None else "done"}


async def show_writing(visit: Visit) -> Answer:
    """Show the form, with the last draft."""
    return await _show_form(visit, _form(visit).open())


async def send_article(visit: Visit) -> Answer:
    """Preview, publish or discard an article."""

    async def publish(options: Mapping[str, JsonValue]) -> str:
        result = await publish_article(visit.peer, PublishArticle.parse([{**options}]))
        return path_of(str(result.id))

    sent = await _form(visit).send(publish, "/articles")
    return sent if isinstance(sent, Moved) else await _show_form(visit, sent)


async def save_draft(visit: Visit) -> Answer:
    """Save the form as a draft."""
    return _form(visit).save()


def _form(visit: Visit) -> TextForm:
    return TextForm(visit, "article", {"title": "", "summary": "", "text": ""})


async def _show_form(visit: Visit, typed: FormState) -> Shown:
    data = await _form(visit).shown(typed) | {"path": WRITE}
    return Shown("articles/write.html", data, 400 if typed.error else 200)


PAGES = everyday(
    Page("/articles", show_articles),
    Page(WRITE, show_writing),
    Page(WRITE, send_article, "POST"),
    Page(f"{WRITE}/draft", save_draft, "POST"),
    Page("/articles/{message}", show_article),
)
WATCHES = everyday(Watch("articles.text", watch_text))
