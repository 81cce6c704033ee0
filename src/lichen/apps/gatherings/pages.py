"""The pages of gatherings: lists, details, the form, reminders and calendars.

The form carries a digest of each detail as it was displayed. Only the details that the user changed
are published, so a form that was open for a long time does not undo other people's changes.
"""

import asyncio
from collections.abc import Iterable, Mapping
from functools import partial
from urllib.parse import quote

from lichen.appkit.forms import form_page, read_form, shown_form
from lichen.appkit.icalendar import MEDIA_TYPE
from lichen.appkit.member_names import private_faces
from lichen.apps.gatherings import actions, form_times, icalendar, polls, queries, reminders, times
from lichen.apps.gatherings.api import PAGE_MAX, Attend, Cancel, Gathering
from lichen.apps.gatherings.app import COMPOSER, path_of
from lichen.apps.gatherings.card import Card
from lichen.apps.gatherings.content import LINE_CHARACTERS_MAX, blob_in
from lichen.apps.gatherings.fellows import network_in
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.statements import readers_of
from lichen.node.times.zones import zone_names
from lichen.sdk import (
    AgendaItem,
    ApiError,
    Circle,
    Opened,
    Peer,
    clean_line,
    is_msg_id,
    network_of,
)
from lichen.sdk.web import (
    Answer,
    Moved,
    Page,
    Sent,
    Shown,
    Visit,
    Watch,
    digest_of,
    everyday,
    message_in,
    segment_of,
)
from lichen.text.file_names import label_of
from lichen.words import Words

PAGE_ROWS = 30
CIRCLE_ROWS = 5
"""The number of gatherings on the page of a circle."""
ATTENDEES_SHOWN_MAX = 200
"""The number of attendees shown with name and picture. The rest are only counted."""
TIMES = frozenset({"start", "end", "zone"})
"""Details that are only published together."""
FEEDS = {"attending": "/gatherings/attending.ics", "upcoming": "/gatherings/all.ics"}
_DOWNLOAD = {"content-disposition": "attachment", "cache-control": "no-store"}


async def gathering_at(visit: Visit) -> Gathering:
    """Return the gathering that the path names. Raises ApiError."""
    return await queries.open_gathering(visit.peer, message_in(visit.path["gathering"]))


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return the page of a private gathering, for its first message or one about it."""
    kind = opened.content.get("type")
    key = opened.content.get("about") if kind == "about" else opened.stored.key
    if not is_msg_id(key):
        return None
    found = queries.read_gatherings(peer, [key]).get(key)
    readers = readers_of(opened.content, opened.stored.author, opened.group)
    return path_of(key) if found and found.readers == readers else None


async def show_list(visit: Visit) -> Answer:
    """Show the reminders that are due, and a page of a list."""
    peer = visit.peer
    query = visit.query
    now_ms = visit.now * 1000
    which = query["list"] if query.get("list") in queries.LISTS else "upcoming"
    await queries.folded(peer)
    after = (
        await queries.open_gathering(peer, message_in(query["after"])) if "after" in query else None
    )
    circle = (
        await peer.circles.find(message_in(query["circle"]) or "") if "circle" in query else None
    )
    page = queries.ListPage(which, now_ms, PAGE_ROWS + 1, after, circle.id if circle else None)
    found = await asyncio.to_thread(queries.list_gatherings, peer, page)
    due = await asyncio.to_thread(reminders.due, peer, now_ms)
    data = {
        "which": which,
        "circle": _named(circle),
        "is_member": circle is not None and actions.is_member(peer, circle),
        "gatherings": found[:PAGE_ROWS],
        "has_more": len(found) > PAGE_ROWS,
        "due": due,
        "due_spans": await asyncio.to_thread(_spans, visit.words, due),
        "spans": await asyncio.to_thread(_spans, visit.words, [*due, *found]),
        "faces": await peer.faces((each.host for each in found), circle=circle),
    }
    hosts = await private_faces(peer, {each.id: each.host for each in found if each.readers})
    return Shown("gatherings/all.html", data, template_only={"private_faces": hosts})


async def agenda(visit: Visit, circle: Circle) -> list[AgendaItem]:
    """Return the next gathering of a circle, after the cancelled ones before it."""
    found = await _upcoming(visit, circle, CIRCLE_ROWS)
    return [_agenda_item(visit, each) for each in found[: _count_on_agenda(found)]]


async def organised(visit: Visit, circle: Circle) -> list[AgendaItem]:
    """Return the coming gatherings that the owner hosts in a circle, with any of their keys."""
    found = await _upcoming(visit, circle, PAGE_MAX)
    community = await asyncio.to_thread(visit.peer.circles.community, circle)
    own_keys = {visit.peer.id, *community.own_earlier}
    own = (each for each in found if each.host in own_keys and not each.cancelled)
    return [_agenda_item(visit, each) for each in own]


def _count_on_agenda(found: list[Gathering]) -> int:
    return next((count for count, each in enumerate(found, 1) if not each.cancelled), len(found))


def _agenda_item(visit: Visit, one: Gathering) -> AgendaItem:
    card = Card(one)
    return AgendaItem(
        title=card.title(visit.words),
        when=card.details(visit.words, visit.now),
        start_ms=one.start_ms or 0,
        path=path_of(one.id),
        icon="close" if one.cancelled else "calendar",
        note=visit.words.gettext("Attending") if one.is_attending else "",
        day=None if one.cancelled else card.day,
        line=card.beside_day(visit.words, visit.now),
    )


async def show_circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Show the gatherings of a circle that follow the one on its agenda."""
    found = await _upcoming(visit, circle, CIRCLE_ROWS) if circle else []
    if not found:
        return None
    data = {
        "gatherings": found,
        "version": digest_of(found),
        "later": [_agenda_item(visit, each) for each in found[_count_on_agenda(found) :]],
        "spans": await asyncio.to_thread(_spans, visit.words, found),
        "faces": await visit.peer.faces(each.host for each in found),
    }
    return Shown("gatherings/circle.html", data)


async def _upcoming(visit: Visit, circle: Circle, limit: int) -> list[Gathering]:
    """Return trusted versions, so that no stranger puts words at the top of Home."""
    await queries.folded(visit.peer)
    page = queries.ListPage("upcoming", visit.now * 1000, limit, circle=circle.id, is_trusted=True)
    return await asyncio.to_thread(queries.list_gatherings, visit.peer, page)


async def show_one(visit: Visit) -> Answer:
    """Show a gathering and who attends."""
    peer = visit.peer
    words = visit.words
    now_ms = visit.now * 1000
    one = await gathering_at(visit)
    attendees = (await asyncio.to_thread(queries.attendees_of, peer, one))[:ATTENDEES_SHOWN_MAX]
    said_yes = one.said_yes[:ATTENDEES_SHOWN_MAX]
    due = [e for e in await asyncio.to_thread(reminders.due, peer, now_ms) if e.id == one.id]
    strangers = set(one.editors) - peer.known()
    sources = peer.log.with_keys({*one.sources.values()})
    authors = {name: sources[key].author for name, key in one.sources.items() if key in sources}
    blocks = network_of(peer, peer.id).blocks
    folded = {name for name, author in authors.items() if author in blocks}
    doubted = folded | {name for name, author in authors.items() if author in strangers}
    network = await asyncio.to_thread(network_in, peer, one.circle)
    cause = queries.cause_of(network, one)
    named = cause.named if cause else ()
    named = (*named, one.cancelled.by) if one.cancelled else named
    circle = await asyncio.to_thread(peer.circles.get, one.circle) if one.circle else None
    hosts = await asyncio.to_thread(queries.host_version, peer, one)
    group = await asyncio.to_thread(peer.groups.get, one.group) if one.group else None
    data = {
        "gathering": one,
        "spans": await asyncio.to_thread(_spans, words, [one]),
        "local_span": times.format_span(words, one.start_ms, one.end_ms, times.local_zone()),
        "hosts": hosts,
        "hosts_span": times.format_span(words, hosts.start_ms, hosts.end_ms, hosts.zone),
        "picture": _picture(visit, one, may_fetch="image" not in doubted),
        "attendees": attendees,
        "said_yes": said_yes,
        "poll": await asyncio.to_thread(_poll_link, peer, one),
        "is_due": bool(due),
        "due": due,
        "due_spans": await asyncio.to_thread(_spans, words, due),
        "fetches_no_files": "description" in doubted,
        "is_blocked": one.host in network.blocks,
        "folded": folded,
        "group_root": group.root if group else None,
        "discussion": _discussion_path(peer, one, group.root if group else None),
        "has_left": group is not None and group.is_left,
        "may_cancel": await asyncio.to_thread(queries.may_cancel, peer, one),
        "cause": cause,
        "version": digest_of([one]),
        "faces": await peer.faces(
            [one.host, *one.editors, *attendees, *said_yes, *one.recipients, *named],
            unpictured=strangers,
            circle=circle,
            is_private=True if one.readers else None,
        ),
    }
    return Shown("gatherings/one.html", data)


async def watch_one(visit: Visit) -> JsonValue:
    """Return the version of the gathering in the query parameter ``of``."""
    return {"version": digest_of(await _requested(visit))}


async def watch_lines(visit: Visit) -> JsonValue:
    """Return title, time and place of the gatherings in ``of``, for their cards on other pages."""
    return {
        segment_of(card.gathering.id): {
            "text": card.title(visit.words),
            "title": card.details(visit.words, visit.now),
            "mayChange": True,
        }
        for card in map(Card, await _requested(visit))
    }


async def _requested(visit: Visit) -> list[Gathering]:
    keys = set(filter(None, map(message_in, visit.query.get("of", "").split(",")[:PAGE_ROWS])))
    return list((await asyncio.to_thread(queries.read_gatherings, visit.peer, keys)).values())


def _discussion_path(peer: Peer, one: Gathering, group_root: MsgId | None) -> str:
    """Return the thread of a gathering, or the conversation of its recipients."""
    if one.recipients:
        others = [each for each in one.recipients if each != peer.id] or [peer.id]
        return f"/private/{'.'.join(map(segment_of, others))}"
    thread = f"/thread/{segment_of(one.id)}"
    return f"/groups/{segment_of(group_root)}{thread}" if group_root else thread


def _picture(visit: Visit, one: Gathering, *, may_fetch: bool) -> str:
    """Return the picture as Markdown, or "" if showing it would fetch a stranger's blob."""
    if (blob := blob_in(one.image)) is None:
        return ""
    peer = visit.peer
    source = visit.peer.log.get(one.sources["image"])
    if peer.blobs.size(blob) is None and not (
        may_fetch and source and peer.replicates(source.author)
    ):
        return ""
    label = label_of(one.image_name or visit.words.gettext("Picture"), LINE_CHARACTERS_MAX)
    return f"![{label}]({one.image})"


def _poll_link(peer: Peer, one: Gathering) -> dict[str, str] | None:
    poll = polls.find_poll(peer, one.poll) if one.poll else None
    if poll is None or poll.asker in network_in(peer, one.circle).hidden:
        return None
    return {"path": poll.path, "title": poll.title}


def _spans(words: Words, gatherings: Iterable[Gathering]) -> dict[MsgId, str]:
    return {
        each.id: times.format_span(words, each.start_ms, each.end_ms, each.zone)
        for each in gatherings
    }


def _named(circle: Circle | None) -> dict[str, str] | None:
    return {"id": circle.id, "name": circle.name} if circle else None


async def show_form(visit: Visit) -> Answer:
    """Show the form, empty or with the details of a gathering."""
    if "gathering" not in visit.path and not visit.has_public_network:
        return await compose(visit)
    old = await gathering_at(visit) if "gathering" in visit.path else None
    typed = await asyncio.to_thread(actions.details_of, old)
    was = {name: digest_of(text) for name, text in typed.items()}
    return _form(old, actions.Origin(), typed, was)


async def compose(visit: Visit) -> Answer:
    """Show the form for a new gathering, with the details that another page sends."""
    ids = visit.form or {name: message_in(text) or text for name, text in visit.query.items()}
    origin = await actions.find_origin(visit.peer, ids.get("circle"), ids.get("poll"))
    if not (origin.circle or origin.poll or visit.has_public_network):
        await visit.peer.circles.folded()
        circles = [home for home in await asyncio.to_thread(visit.peer.circles.homes) if home.group]
        if len(circles) > 1:
            return Shown("gatherings/where.html", {"circles": [*map(_named, circles)]})
        origin = actions.Origin(circles[0] if circles else None)
    # Back cannot return to a posted page.
    if visit.form and origin.poll:
        return Moved(f"{COMPOSER.path}?poll={segment_of(origin.poll.id)}")
    if {*visit.form} == {"circle"} and origin.circle:
        return Moved(f"{COMPOSER.path}?circle={segment_of(origin.circle.id)}")
    typed = await asyncio.to_thread(actions.details_of, None)
    for name in ("title", "start", "zone"):
        typed[name] = clean_line(visit.form.get(name, ""), LINE_CHARACTERS_MAX) or typed[name]
    if origin.poll is not None:
        typed |= actions.details_of_poll(origin.poll)
    return _form(None, origin, typed, {})


async def save(visit: Visit) -> Answer:
    """Publish the form. On an error, show it again with the user's input."""
    peer = visit.peer
    form = visit.form
    old = await gathering_at(visit) if "gathering" in visit.path else None
    origin = await actions.find_origin(peer, form.get("circle"), form.get("poll"))
    typed = {name: form.get(name, "") for name in actions.DETAILS}
    was = {name: form.get(f"was-{name}", "") for name in actions.DETAILS}
    if form.get("no-image"):
        typed["image"] = ""
    try:
        if (upload := visit.uploads.get("picture")) is not None:
            is_private = _is_private(old or origin)
            typed["image"] = await actions.add_picture(peer, upload, is_private=is_private)
        now_ms = visit.now * 1000
        read, question = await asyncio.to_thread(form_times.read_times, form, visit.words, now_ms)
        if question:
            return _form(old, origin, typed, was, question)
        details = typed | read
        if old is None:
            published = await actions.create(peer, details, origin)
        else:
            changed = {name for name, text in details.items() if digest_of(text) != was[name]}
            names = changed | TIMES if changed & TIMES else changed
            published = await actions.change(peer, old.id, {name: details[name] for name in names})
    except ApiError as error:
        return _form(old, origin, typed, was, error)
    # The form's token tells static/drafts.js which draft was published.
    return Moved(f"{path_of(published.id)}?saved={quote(form.get('once', ''), errors='replace')}")


async def attend(visit: Visit) -> Answer:
    """Publish whether the owner attends."""
    answer = visit.form.get("answer")
    if answer not in {"yes", "no"}:
        raise ApiError("usage", visit.words.gettext("This form could not be read."))
    request = Attend(message_in(visit.path["gathering"]) or "", answer == "yes")
    return Moved(path_of((await actions.attend(visit.peer, request)).id))


async def show_cancel(visit: Visit, error: ApiError | None) -> Answer:
    """Ask why a gathering is cancelled."""
    one = await gathering_at(visit)
    if not await asyncio.to_thread(queries.may_cancel, visit.peer, one):
        raise ApiError("refused", actions.MAY_NOT_CANCEL)
    if one.cancelled:
        if error:
            raise error
        return Moved(path_of(one.id))
    data = {"gathering": one, "item": _agenda_item(visit, one), "line_max": LINE_CHARACTERS_MAX}
    return shown_form(visit, "gatherings/cancel.html", data, error)


async def cancel(visit: Visit) -> Answer:
    """Cancel a gathering, or undo that."""
    key = message_in(visit.path["gathering"]) or ""
    request = read_form(visit, Cancel, "cancelled", "reason", id=key, language=visit.words.language)
    return Moved(path_of((await actions.cancel(visit.peer, request)).id))


def _is_private(place: Gathering | actions.Origin) -> bool:
    return bool(place.readers if isinstance(place, Gathering) else place.group)


def _form(
    old: Gathering | None,
    origin: actions.Origin,
    typed: actions.Details,
    was: Mapping[str, str],
    obstacle: ApiError | form_times.Question | None = None,
) -> Answer:
    error = obstacle if isinstance(obstacle, ApiError) else None
    data = {
        "gathering": old,
        "circle": _named(origin.circle),
        "poll": origin.poll.id if origin.poll else None,
        "is_private": _is_private(old or origin),
        "typed": typed,
        "was": was,
        "zones": zone_names(),
        "line_max": LINE_CHARACTERS_MAX,
        "fault": error,
        "question": None if error else obstacle,
    }
    return Shown("gatherings/form.html", data, 400 if error else 200)


async def show_settings(visit: Visit) -> Answer:
    """Show when reminders are due, and the addresses of the feeds."""
    data = {
        "lead": reminders.lead_of(visit.peer),
        "paths": FEEDS,
        "addresses": {which: visit.feed_url(path) for which, path in FEEDS.items()},
        "is_saved": "saved" in visit.query,
    }
    return Shown("gatherings/calendar.html", data)


async def save_settings(visit: Visit) -> Answer:
    """Save how early reminders are due."""
    reminders.set_lead(visit.peer, visit.form.get("lead"))
    return Moved("/gatherings/calendar?saved")


async def dismiss(visit: Visit) -> Answer:
    """Dismiss the reminder of a gathering."""
    gathering = await gathering_at(visit)
    read = partial(queries.read_gatherings, visit.peer, [gathering.id], is_trusted=True)
    reminders.dismiss(visit.peer, (await asyncio.to_thread(read)).values())
    return Moved(path_of(gathering.id) if visit.form.get("back") == "one" else "/gatherings")


async def watch_due(visit: Visit) -> JsonValue:
    """Return the number of reminders that are due."""
    return len(await asyncio.to_thread(reminders.due, visit.peer, visit.now * 1000))


async def send_feed(which: str, visit: Visit) -> Answer:
    """Send a list as a calendar. Private gatherings need a session; a token gets none."""
    peer = visit.peer
    now_ms = visit.now * 1000
    is_public = "token" in visit.query
    await queries.folded(peer)
    text = await asyncio.to_thread(
        icalendar.encode_feed, peer, which, now_ms, visit.words, is_public=is_public
    )
    return Sent(text.encode(), MEDIA_TYPE, _DOWNLOAD)


async def send_file(visit: Visit) -> Answer:
    """Send one gathering as a calendar."""
    text = icalendar.encode_file(visit.peer, await gathering_at(visit), visit.words)
    return Sent(text.encode(), MEDIA_TYPE, _DOWNLOAD)


PAGES: tuple[Page, ...] = everyday(
    Page("/gatherings", show_list, needs_circles="without public network"),
    Page("/gatherings/new", show_form),
    Page("/gatherings/new", save, "POST"),
    Page(COMPOSER.path, compose),
    Page(COMPOSER.path, compose, "POST"),
    Page("/gatherings/calendar", show_settings),
    Page("/gatherings/calendar", save_settings, "POST"),
    *(Page(path, partial(send_feed, which), is_feed=True) for which, path in FEEDS.items()),
    Page("/gatherings/{gathering}", show_one, needs_circles="without public network"),
    Page("/gatherings/{gathering}/edit", show_form),
    Page("/gatherings/{gathering}/edit", save, "POST"),
    Page("/gatherings/{gathering}/attend", attend, "POST"),
    *form_page("/gatherings/{gathering}/cancel", show_cancel, cancel),
    Page("/gatherings/{gathering}/dismiss", dismiss, "POST"),
    Page("/gatherings/{gathering}/gathering.ics", send_file),
)
PRIVATE_PAGES: tuple[str, ...] = tuple(page.path for page in PAGES)
WATCHES: tuple[Watch, ...] = everyday(
    Watch("gatherings.due", watch_due, ignores_chat=True),
    Watch("gatherings.one", watch_one),
    Watch("gatherings.lines", watch_lines),
)

__path__: list[str] = []  # released as a package; see lichen.moved
