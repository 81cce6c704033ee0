"""The pages to list, read and write articles: public texts that are too long for a message.

The text is a blob, a file that peers fetch separately, so a page may have to wait for it. An
article is *hidden* if the owner hides its author, such as by a mute or a block, or mutes a word in
it; a ``Cause`` says which. ``service.py`` reads and publishes, and ``TextForm`` handles drafts,
previews and attachments.
"""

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
"""The path of the form."""


def path_of(key: str) -> str:
    """Return the path of an article's page."""
    return f"/articles/{segment_of(key)}"


async def show_articles(visit: Visit) -> Answer:
    """List articles; with ``?hidden`` also the hidden ones, and why they are.

    ``?before`` is the cursor that the previous page gave as ``older``.
    """
    peer = visit.peer
    before = query_number(visit, "before")
    shows_hidden = "hidden" in visit.query
    await peer.folded()
    articles, older = await asyncio.to_thread(
        list_articles, peer, before, shows_hidden=shows_hidden
    )
    network = network_of(peer, peer.id)
    causes = {article.id: cause for article in articles if (cause := cause_of(network, article))}
    named_in_causes = {feed for cause in causes.values() for feed in cause.named}
    data = {
        "articles": articles,
        "older": older,
        "causes": causes,
        "shows_hidden": shows_hidden,
        # Whether to offer the switch that shows hidden articles.
        "may_hide": bool(network.hidden or network.choices.words),
        "faces": await peer.faces(
            named_in_causes.union(article.author for article in articles), is_private=False
        ),
    }
    return Shown("articles/all.html", data)


async def show_article(visit: Visit) -> Answer:
    """Show an article. ``?anyway`` also fetches a stranger's text and shows a hidden one."""
    peer = visit.peer
    is_forced = "anyway" in visit.query
    article = await find_article(peer, message_at(visit))
    cause = cause_of(network_of(peer, peer.id), article)
    faces = await peer.faces([article.author, *(cause.named if cause else ())], is_private=False)
    # A hidden author's article is withheld. One with a muted word is shown, with a note.
    if cause and cause.feed and not is_forced:
        return Shown("articles/hidden.html", {"cause": cause, "faces": faces})
    state, text = await read_text(peer, article, asks=is_forced)
    data = {"article": article, "state": state, "text": text, "cause": cause, "faces": faces}
    return Shown("articles/one.html", data)


async def watch_text(visit: Visit) -> JsonValue:
    """Return whether the text of the article ``?id`` is still missing, as a version.

    A page that waits for the text has the version "waiting", and is renewed when this gives
    another.
    """
    try:
        blob = (await find_article(visit.peer, visit.query.get("id"))).blob
    except ApiError:
        blob = None  # there is nothing to wait for
    return {"version": "waiting" if blob and visit.peer.blobs.size(blob) is None else "done"}


async def show_writing(visit: Visit) -> Answer:
    """Show the form, with the last draft."""
    return await _show_form(visit, _form(visit).open())


async def send_article(visit: Visit) -> Answer:
    """Preview, publish or discard an article. A preview or an error shows the form again."""

    async def publish(options: Mapping[str, JsonValue]) -> str:
        published = await publish_article(visit.peer, PublishArticle.parse([{**options}]))
        return path_of(str(published.id))

    outcome = await _form(visit).send(publish, "/articles")
    return outcome if isinstance(outcome, Moved) else await _show_form(visit, outcome)


async def save_draft(visit: Visit) -> Answer:
    """Save the form as a draft. The page's script sends it while the user types."""
    return _form(visit).save()


def _form(visit: Visit) -> TextForm:
    return TextForm(visit, "article", {"title": "", "summary": "", "text": ""})


async def _show_form(visit: Visit, state: FormState) -> Shown:
    data = await _form(visit).shown(state) | {"path": WRITE}
    return Shown("articles/write.html", data, 400 if state.error else 200)


# ``everyday`` opens routes to paired devices, such as a phone.
PAGES = everyday(
    Page("/articles", show_articles),
    Page(WRITE, show_writing),
    Page(WRITE, send_article, "POST"),
    Page(f"{WRITE}/draft", save_draft, "POST"),
    Page("/articles/{message}", show_article),
)
WATCHES = everyday(Watch("articles.text", watch_text))
