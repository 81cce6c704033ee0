"""The menu of a message, and the pages to edit it, to read its history, and to delete it."""

import asyncio
from collections.abc import Mapping

from lichen.appkit.edit_text import as_typed
from lichen.apps.social.api import Delete, Edit
from lichen.apps.social.pages.undo import path_of_post
from lichen.apps.social.revisions import check_revisable, delete, edit, versions_of
from lichen.feed.revisions import DELETION, EDIT
from lichen.feed.uris import to_uri
from lichen.sdk import FactsView, JsonValue
from lichen.sdk.web import (
    Answer,
    Entry,
    FormState,
    Moved,
    Page,
    Shown,
    TextForm,
    Visit,
    find_entry,
    message_at,
    query_number,
    segment_of,
)


async def show_menu(visit: Visit) -> Answer:
    """Show what can be done with a message."""
    entry = await find_entry(visit.peer, message_at(visit))
    await visit.peer.private.folded(FactsView.name)
    data = {
        "entry": entry,
        "link": to_uri(entry.key),
        "shows_tags": "tags" in visit.query,
        "faces": await visit.peer.faces([entry.author]),
    }
    return Shown("social/menu.html", data)


async def show_editing(visit: Visit) -> Answer:
    """Show the form with the draft of an edit, else with the current text."""
    entry, form = await _open(visit)
    check_revisable(visit.peer, entry, EDIT)
    return await _show_form(form, form.open())


async def send_edit(visit: Visit) -> Answer:
    """Preview, publish or discard an edit."""
    entry, form = await _open(visit)

    async def publish(options: Mapping[str, JsonValue]) -> str:
        await edit(visit.peer, Edit.parse([{**options, "id": entry.key}]))
        return path_of_post(entry.key)

    sent = await form.send(publish, path_of_post(entry.key))
    return sent if isinstance(sent, Moved) else await _show_form(form, sent)


async def save_edit(visit: Visit) -> Answer:
    """Save the form as a draft."""
    _entry, form = await _open(visit)
    return form.save()


async def show_deleting(visit: Visit) -> Answer:
    """Explain what deleting does, and ask for confirmation."""
    entry = await find_entry(visit.peer, message_at(visit))
    check_revisable(visit.peer, entry, DELETION)
    return Shown("social/revising/delete.html", {"entry": entry})


async def send_deletion(visit: Visit) -> Answer:
    """Delete a message, and the drafts of its edits."""
    entry, form = await _open(visit)
    await delete(visit.peer, Delete(entry.key))
    for word in form.drafts():
        form.drop(word)
    return Moved(path_of_post(entry.key))


async def show_history(visit: Visit) -> Answer:
    """Show the versions of a post."""
    entry, before = await find_entry(visit.peer, message_at(visit)), query_number(visit, "before")
    data = {
        "entry": entry,
        "before": before,
        "versions": await asyncio.to_thread(versions_of, visit.peer, entry, before),
        "faces": await visit.peer.faces([entry.author]),
    }
    return Shown("social/revising/history.html", data)


async def _open(visit: Visit) -> tuple[Entry, TextForm]:
    entry = await find_entry(visit.peer, message_at(visit))
    purpose = f"edit-{segment_of(entry.key)}"
    text = await as_typed(visit.peer, entry.text)
    return entry, TextForm(visit, purpose, {"text": text}, entry.is_private)


async def _show_form(form: TextForm, typed: FormState) -> Shown:
    data = await form.shown(typed) | {"path": f"/message/{form.visit.path['message']}/edit"}
    return Shown("social/revising/edit.html", data, 400 if typed.error else 200)


REVISING_PAGES = (
    Page("/message/{message}/menu", show_menu),
    Page("/message/{message}/edit", show_editing),
    Page("/message/{message}/edit", send_edit, "POST"),
    Page("/message/{message}/edit/draft", save_edit, "POST"),
    Page("/message/{message}/delete", show_deleting),
    Page("/message/{message}/delete", send_deletion, "POST"),
    Page("/message/{message}/history", show_history),
)
