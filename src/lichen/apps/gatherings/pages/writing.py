"""The form for a new or changed gathering, and the answer whether one attends.

A form carries a digest of each detail as it was shown. Only details that the person changed are
published, so a form that was open for long does not undo what others changed meanwhile.
"""

import asyncio
from collections.abc import Mapping
from urllib.parse import quote

from lichen.apps.gatherings import writing
from lichen.apps.gatherings.content import LINE_CHARACTERS_MAX
from lichen.apps.gatherings.pages.shared import gathering_at, key_in, path_of
from lichen.apps.gatherings.reading import Gathering
from lichen.node.attachments.pictures import prepare_picture
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Shown, Visit, digest_of
from lichen.node.times.zones import zone_names

TIMES = frozenset({"start", "end", "zone"})
"""Details that only make sense together."""


async def show_form(visit: Visit) -> Answer:
    """Show the form, empty or with the details of a gathering."""
    old = await gathering_at(visit) if "gathering" in visit.path else None
    typed = await asyncio.to_thread(writing.details_of, old)
    return _form(old, typed, {name: digest_of(text) for name, text in typed.items()})


async def save(visit: Visit) -> Answer:
    """Publish a form; after a fault show it again with all that was typed and chosen."""
    peer, form = visit.peer, visit.form
    old = await gathering_at(visit) if "gathering" in visit.path else None
    typed = {name: form.get(name, "") for name in writing.DETAILS}
    was = {name: form.get(f"was-{name}", "") for name in writing.DETAILS}
    if form.get("no-image"):
        typed["image"] = ""
    try:
        if (upload := visit.uploads.get("picture")) is not None:
            picture = await prepare_picture(upload.data)
            typed["image"] = await peer.blobs.add(picture, is_shared=False)
        if old is None:
            written = await writing.create(peer, typed)
        else:
            changed = {name for name, text in typed.items() if digest_of(text) != was[name]}
            names = changed | TIMES if changed & TIMES else changed
            written = await writing.change(peer, old.id, {name: typed[name] for name in names})
    except ApiError as fault:
        return _form(old, typed, was, fault)
    # By the word of the form, static/keep.js knows which draft is published.
    return Moved(f"{path_of(written.id)}?saved={quote(form.get('once', ''), errors='replace')}")


async def attend(visit: Visit) -> Answer:
    """Publish whether the owner attends."""
    answer = visit.form.get("answer")
    if answer not in {"yes", "no"}:
        raise ApiError("usage", visit.words.gettext("This form could not be read."))
    written = await writing.attend(visit.peer, key_in(visit.path["gathering"]), answer == "yes")
    return Moved(path_of(written.id))


def _form(
    old: Gathering | None,
    typed: writing.Details,
    was: Mapping[str, str],
    fault: ApiError | None = None,
) -> Answer:
    data = {
        "gathering": old,
        "typed": typed,
        "was": was,
        "zones": zone_names(),
        "line_max": LINE_CHARACTERS_MAX,
        "fault": fault,
    }
    return Shown("gatherings/form.html", data, 400 if fault else 200)
