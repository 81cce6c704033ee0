"""The menu of a message, and the pages to edit it, to read its history, and to delete it.

An edit or deletion is a new message that readers apply to the original;
``apps/social/revisions.py`` publishes them. ``check_revisable`` raises ApiError unless the message
is the owner's own, is public, and has a type that allows it. The SDK's ``TextForm`` handles the
drafts, previews and files of an edit.
"""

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
    # Private facts hold the owner's choices, such as mutes, whose state the menu shows.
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
    entry, form = await _entry_and_form(visit)
    check_revisable(visit.peer, entry, EDIT)
    return await _show_form(form, form.open())


async def send_edit(visit: Visit) -> Answer:
    """Preview, publish or discard an edit."""
    entry, form = await _entry_and_form(visit)

    async def publish(options: Mapping[str, JsonValue]) -> str:
        await edit(visit.peer, Edit.parse([{**options, "id": entry.key}]))
        return path_of_post(entry.key)

    # A redirect if the edit was published or discarded; otherwise the form to show again.
    outcome = await form.send(publish, path_of_post(entry.key))
    return outcome if isinstance(outcome, Moved) else await _show_form(form, outcome)


async def save_edit(visit: Visit) -> Answer:
    """Save the form as a draft. The page's script calls this while somebody types."""
    _entry, form = await _entry_and_form(visit)
    return form.save()


async def show_deleting(visit: Visit) -> Answer:
    """Explain what deleting does, and ask for confirmation."""
    entry = await find_entry(visit.peer, message_at(visit))
    check_revisable(visit.peer, entry, DELETION)
    return Shown("social/revising/delete.html", {"entry": entry})


async def send_deletion(visit: Visit) -> Answer:
    """Delete a message, and the drafts of its edits."""
    entry, form = await _entry_and_form(visit)
    await delete(visit.peer, Delete(entry.key))
    for form_id in form.drafts():
        form.drop(form_id)
    return Moved(path_of_post(entry.key))


async def show_history(visit: Visit) -> Answer:
    """Show a page of the versions of a post, newest first; ``?before`` is the cursor."""
    entry = await find_entry(visit.peer, message_at(visit))
    before = query_number(visit, "before")
    data = {
        "entry": entry,
        "before": before,
        "versions": await asyncio.to_thread(versions_of, visit.peer, entry, before),
        "faces": await visit.peer.faces([entry.author]),
    }
    return Shown("social/revising/history.html", data)


async def _entry_and_form(visit: Visit) -> tuple[Entry, TextForm]:
    """Return the message in the path, and the form for editing it.

    The form starts with the present text, with ``@Name`` for its mentions where that is
    unambiguous.
    """
    entry = await find_entry(visit.peer, message_at(visit))
    purpose = f"edit-{segment_of(entry.key)}"
    text = await as_typed(visit.peer, entry.text)
    return entry, TextForm(visit, purpose, {"text": text}, entry.is_private)


async def _show_form(form: TextForm, state: FormState) -> Shown:
    data = await form.shown(state) | {"path": f"/message/{form.visit.path['message']}/edit"}
    return Shown("social/revising/edit.html", data, 400 if state.error else 200)


REVISING_PAGES = (
    Page("/message/{message}/menu", show_menu),
    Page("/message/{message}/edit", show_editing),
    Page("/message/{message}/edit", send_edit, "POST"),
    Page("/message/{message}/edit/draft", save_edit, "POST"),
    Page("/message/{message}/delete", show_deleting),
    Page("/message/{message}/delete", send_deletion, "POST"),
    Page("/message/{message}/history", show_history),
)
