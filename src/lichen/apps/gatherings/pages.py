"""The pages of gatherings: lists, details, the form, reminders and calendars.

A page function gets a ``Visit``, one request, and answers with a template and its data (``Shown``),
a redirect (``Moved``) or a file (``Sent``). A *watch* is a query that an open page runs again, to
learn that it should change. ``app.py`` also names some functions here as hooks, for Home and the
pages of circles. Reading is left to ``queries.py``, and publishing to ``actions.py``.

A gathering's *host* is its organiser, but anybody who can read it may change it. Its *trusted*
version has only the changes of the host and of people whom the owner knows.

The form carries a digest of each detail as it was displayed, in a field ``was-NAME``. Only the
details that the user changed are published, so a form that was open for a long time does not undo
other people's changes.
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
"""The most gatherings on the page of a circle."""
ATTENDEES_SHOWN_MAX = 200
"""The number of attendees shown with name and picture. The rest are only counted."""
TIMES = frozenset({"start", "end", "zone"})
"""Details that are passed on together if one has changed, since times are read in their zone."""
FEEDS = {"attending": "/gatherings/attending.ics", "upcoming": "/gatherings/all.ics"}
"""The path of the calendar feed for each list. A calendar app subscribes to it."""
_DOWNLOAD = {"content-disposition": "attachment", "cache-control": "no-store"}


async def gathering_at(visit: Visit) -> Gathering:
    """Return the gathering that the path names. Raises ApiError."""
    return await queries.open_gathering(visit.peer, message_in(visit.path["gathering"]))


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return the path of the private gathering that a decrypted message announces or is about.

    Returns None for any other message, and for one that does not count because its readers are not
    the gathering's.
    """
    kind = opened.content.get("type")
    key = opened.content.get("about") if kind == "about" else opened.stored.key
    if not is_msg_id(key):
        return None
    gathering = queries.read_gatherings(peer, [key]).get(key)
    readers = readers_of(opened.content, opened.stored.author, opened.group)
    return path_of(key) if gathering and gathering.readers == readers else None


async def show_list(visit: Visit) -> Answer:
    """Show the reminders that are due, and a page of the list ``?list``.

    ``?after`` is the last gathering of the previous page, and ``?circle`` limits the list.
    """
    peer = visit.peer
    query = visit.query
    now_ms = visit.now * 1000
    which = query["list"] if query.get("list") in queries.LISTS else "upcoming"
    await queries.folded(peer)
    after = None
    if "after" in query:
        after = await queries.open_gathering(peer, message_in(query["after"]))
    circle = None
    if "circle" in query:
        circle = await peer.circles.find(message_in(query["circle"]) or "")
    # One more than is shown tells whether another page follows.
    page = queries.ListPage(
        which, now_ms, limit=PAGE_ROWS + 1, after=after, circle=circle.id if circle else None
    )
    gatherings = await asyncio.to_thread(queries.list_gatherings, peer, page)
    due = await asyncio.to_thread(reminders.due, peer, now_ms)
    data = {
        "which": which,
        "circle": _id_and_name(circle),
        "is_member": circle is not None and actions.is_member(peer, circle),
        "gatherings": gatherings[:PAGE_ROWS],
        "has_more": len(gatherings) > PAGE_ROWS,
        "due": due,
        "due_spans": await asyncio.to_thread(_spans, visit.words, due),
        "spans": await asyncio.to_thread(_spans, visit.words, [*due, *gatherings]),
        "faces": await peer.faces((gathering.host for gathering in gatherings), circle=circle),
    }
    # The host of a private gathering is shown with the name and picture that its circle knows.
    private_hosts = {gathering.id: gathering.host for gathering in gatherings if gathering.readers}
    host_faces = await private_faces(peer, private_hosts)
    return Shown("gatherings/all.html", data, template_only={"private_faces": host_faces})


async def agenda(visit: Visit, circle: Circle) -> list[AgendaItem]:
    """Return the next gathering of a circle, after the cancelled ones before it.

    Home and the circle's page begin with this agenda.
    """
    upcoming = await _upcoming(visit, circle, CIRCLE_ROWS)
    return [_agenda_item(visit, gathering) for gathering in upcoming[: _count_on_agenda(upcoming)]]


async def organised(visit: Visit, circle: Circle) -> list[AgendaItem]:
    """Return the coming gatherings that the owner hosts in a circle, with any of their keys.

    The owner is reminded of them before moving away from the circle.
    """
    upcoming = await _upcoming(visit, circle, PAGE_MAX)
    community = await asyncio.to_thread(visit.peer.circles.community, circle)
    own_keys = {visit.peer.id, *community.own_earlier}
    hosted = (
        gathering
        for gathering in upcoming
        if gathering.host in own_keys and not gathering.cancelled
    )
    return [_agenda_item(visit, gathering) for gathering in hosted]


def _count_on_agenda(upcoming: list[Gathering]) -> int:
    """Return how many gatherings the agenda takes: up to the first that is not cancelled."""
    for count, gathering in enumerate(upcoming, 1):
        if not gathering.cancelled:
            return count
    return len(upcoming)


def _agenda_item(visit: Visit, gathering: Gathering) -> AgendaItem:
    card = Card(gathering)
    return AgendaItem(
        title=card.title(visit.words),
        when=card.details(visit.words, visit.now),
        start_ms=gathering.start_ms or 0,
        path=path_of(gathering.id),
        icon="close" if gathering.cancelled else "calendar",
        note=visit.words.gettext("Attending") if gathering.is_attending else "",
        day=None if gathering.cancelled else card.day,
        line=card.beside_day(visit.words, visit.now),
    )


async def show_circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the section of a circle's page with the gatherings that follow those on its agenda.

    Returns None if none is coming, and for the list of circles, for which ``circle`` is None.
    """
    upcoming = await _upcoming(visit, circle, CIRCLE_ROWS) if circle else []
    if not upcoming:
        return None
    data = {
        "gatherings": upcoming,
        "version": digest_of(upcoming),
        "later": [
            _agenda_item(visit, gathering) for gathering in upcoming[_count_on_agenda(upcoming) :]
        ],
        "spans": await asyncio.to_thread(_spans, visit.words, upcoming),
        "faces": await visit.peer.faces(gathering.host for gathering in upcoming),
    }
    return Shown("gatherings/circle.html", data)


async def _upcoming(visit: Visit, circle: Circle, limit: int) -> list[Gathering]:
    """Return the trusted versions of a circle's coming gatherings.

    They appear at the top of Home, where no stranger's edit should put any text.
    """
    await queries.folded(visit.peer)
    page = queries.ListPage("upcoming", visit.now * 1000, limit, circle=circle.id, is_trusted=True)
    return await asyncio.to_thread(queries.list_gatherings, visit.peer, page)


async def show_one(visit: Visit) -> Answer:
    """Show a gathering and who attends."""
    peer = visit.peer
    words = visit.words
    now_ms = visit.now * 1000
    gathering = await gathering_at(visit)
    all_attendees = await asyncio.to_thread(queries.attendees_of, peer, gathering)
    attendees = all_attendees[:ATTENDEES_SHOWN_MAX]
    said_yes = gathering.said_yes[:ATTENDEES_SHOWN_MAX]
    all_due = await asyncio.to_thread(reminders.due, peer, now_ms)
    due = [reminder for reminder in all_due if reminder.id == gathering.id]

    strangers = set(gathering.editors) - peer.known()
    messages = peer.log.with_keys({*gathering.sources.values()})
    authors = {
        field: messages[key].author for field, key in gathering.sources.items() if key in messages
    }
    # In a circle, even a blocked member's changes count. Their picture and description are folded
    # away until a tap. Files that they have added are not fetched, nor are those of ``strangers``:
    # the editors whom the owner does not know, which never includes the host.
    blocks = network_of(peer, peer.id).blocks
    fields_by_blocked = {field for field, author in authors.items() if author in blocks}
    fields_by_strangers = {field for field, author in authors.items() if author in strangers}
    untrusted_fields = fields_by_blocked | fields_by_strangers

    network = await asyncio.to_thread(network_in, peer, gathering.circle)
    cause = queries.cause_of(network, gathering)  # why lists hide it
    named_in_notices = cause.named if cause else ()
    if gathering.cancelled:
        named_in_notices = (*named_in_notices, gathering.cancelled.by)
    circle_id = gathering.circle
    circle = await asyncio.to_thread(peer.circles.get, circle_id) if circle_id else None
    by_host = await asyncio.to_thread(queries.host_version, peer, gathering)
    group = await asyncio.to_thread(peer.groups.get, gathering.group) if gathering.group else None
    local_span = times.format_span(words, gathering.start_ms, gathering.end_ms, times.local_zone())
    data = {
        "gathering": gathering,
        "spans": await asyncio.to_thread(_spans, words, [gathering]),
        "local_span": local_span,
        # The page warns if time or place differ from those that the host gave.
        "hosts": by_host,
        "hosts_span": times.format_span(words, by_host.start_ms, by_host.end_ms, by_host.zone),
        "picture": _picture_markdown(visit, gathering, may_fetch="image" not in untrusted_fields),
        "attendees": attendees,
        "said_yes": said_yes,
        "poll": await asyncio.to_thread(_poll_link, peer, gathering),
        "is_due": bool(due),
        "due": due,
        "due_spans": await asyncio.to_thread(_spans, words, due),
        "fetches_no_files": "description" in untrusted_fields,
        "is_blocked": gathering.host in network.blocks,  # the page then shows only a notice
        "folded": fields_by_blocked,
        "group_root": group.root if group else None,
        "discussion": _discussion_path(peer, gathering, group.root if group else None),
        "has_left": group is not None and group.is_left,
        "may_cancel": await asyncio.to_thread(queries.may_cancel, peer, gathering),
        "cause": cause,
        "version": digest_of([gathering]),  # the page is renewed when ``watch_one`` gives another
        "faces": await peer.faces(
            [
                gathering.host,
                *gathering.editors,
                *attendees,
                *said_yes,
                *gathering.recipients,
                *named_in_notices,
            ],
            unpictured=strangers,
            circle=circle,
            is_private=True if gathering.readers else None,
        ),
    }
    return Shown("gatherings/one.html", data)


async def watch_one(visit: Visit) -> JsonValue:
    """Return the version of the gathering in the query parameter ``of``."""
    return {"version": digest_of(await _watched_gatherings(visit))}


async def watch_lines(visit: Visit) -> JsonValue:
    """Return the two lines of each gathering in ``of``, for its card on another page.

    The keys are those of ``live.js``: ``text`` is the first line, ``title`` the second, and
    ``mayChange`` keeps the card subscribed to this watch.
    """
    return {
        segment_of(card.gathering.id): {
            "text": card.title(visit.words),
            "title": card.details(visit.words, visit.now),
            "mayChange": True,
        }
        for card in map(Card, await _watched_gatherings(visit))
    }


async def _watched_gatherings(visit: Visit) -> list[Gathering]:
    """Return the gatherings that the query parameter ``of`` lists, with commas between them."""
    segments = visit.query.get("of", "").split(",")[:PAGE_ROWS]
    keys = set(filter(None, map(message_in, segments)))
    return list((await asyncio.to_thread(queries.read_gatherings, visit.peer, keys)).values())


def _discussion_path(peer: Peer, gathering: Gathering, group_root: MsgId | None) -> str:
    """Return the path of a gathering's thread, or of the conversation of its recipients."""
    if gathering.recipients:
        others = [feed for feed in gathering.recipients if feed != peer.id] or [peer.id]
        return f"/private/{'.'.join(map(segment_of, others))}"
    thread = f"/thread/{segment_of(gathering.id)}"
    return f"/groups/{segment_of(group_root)}{thread}" if group_root else thread


def _picture_markdown(visit: Visit, gathering: Gathering, *, may_fetch: bool) -> str:
    """Return the picture as Markdown; "" if there is none, or a missing one may not be fetched.

    Showing a missing picture requests it from peers. That needs ``may_fetch``, and that this peer
    replicates the feed of whoever set it.
    """
    if (blob := blob_in(gathering.image)) is None:
        return ""
    peer = visit.peer
    source = peer.log.get(gathering.sources["image"])
    is_missing = peer.blobs.size(blob) is None
    if is_missing and not (may_fetch and source and peer.replicates(source.author)):
        return ""
    label = label_of(gathering.image_name or visit.words.gettext("Picture"), LINE_CHARACTERS_MAX)
    return f"![{label}]({gathering.image})"


def _poll_link(peer: Peer, gathering: Gathering) -> dict[str, str] | None:
    """Return the link to a gathering's date poll; None if it has none, or the asker is hidden."""
    poll = polls.find_poll(peer, gathering.poll) if gathering.poll else None
    if poll is None or poll.asker in network_in(peer, gathering.circle).hidden:
        return None
    return {"path": poll.path, "title": poll.title}


def _spans(words: Words, gatherings: Iterable[Gathering]) -> dict[MsgId, str]:
    """Return the formatted start and end of each gathering, by id."""
    return {
        gathering.id: times.format_span(words, gathering.start_ms, gathering.end_ms, gathering.zone)
        for gathering in gatherings
    }


def _id_and_name(circle: Circle | None) -> dict[str, str] | None:
    return {"id": circle.id, "name": circle.name} if circle else None


async def show_form(visit: Visit) -> Answer:
    """Show the form, empty or with the details of a gathering."""
    # With the setting "Public network" off, a new gathering should be in a private circle.
    if "gathering" not in visit.path and not visit.has_public_network:
        return await compose(visit)
    old = await gathering_at(visit) if "gathering" in visit.path else None
    typed = await asyncio.to_thread(actions.details_of, old)
    digests = {name: digest_of(text) for name, text in typed.items()}
    return _show_filled_form(old, actions.Origin(), typed, digests)


async def compose(visit: Visit) -> Answer:
    """Show the form for a new gathering, with the details that another page sends.

    Circles and date polls lead here. Their ids come in a posted form, which may also have a title,
    a start and a zone, or else in the query.
    """
    ids = visit.form or {name: message_in(text) or text for name, text in visit.query.items()}
    origin = await actions.find_origin(visit.peer, ids.get("circle"), ids.get("poll"))
    # With the setting "Public network" off, the gathering goes to the owner's private circle, and
    # the page asks if there are several. Without any, it is public.
    if not (origin.circle or origin.poll or visit.has_public_network):
        await visit.peer.circles.folded()
        circles = [home for home in await asyncio.to_thread(visit.peer.circles.homes) if home.group]
        if len(circles) > 1:
            return Shown("gatherings/where.html", {"circles": [*map(_id_and_name, circles)]})
        origin = actions.Origin(circles[0] if circles else None)
    # Back cannot return to a posted page. So a request that ids alone can express is redirected.
    if visit.form and origin.poll:
        return Moved(f"{COMPOSER.path}?poll={segment_of(origin.poll.id)}")
    if {*visit.form} == {"circle"} and origin.circle:
        return Moved(f"{COMPOSER.path}?circle={segment_of(origin.circle.id)}")
    typed = await asyncio.to_thread(actions.details_of, None)
    for name in ("title", "start", "zone"):
        typed[name] = clean_line(visit.form.get(name, ""), LINE_CHARACTERS_MAX) or typed[name]
    if origin.poll is not None:
        typed |= actions.details_of_poll(origin.poll)
    return _show_filled_form(None, origin, typed, {})


async def save(visit: Visit) -> Answer:
    """Publish the form. Show it again with the user's input on an error, or to confirm times."""
    peer = visit.peer
    form = visit.form
    old = await gathering_at(visit) if "gathering" in visit.path else None
    origin = await actions.find_origin(peer, form.get("circle"), form.get("poll"))
    typed = {name: form.get(name, "") for name in actions.DETAILS}
    digests = {name: form.get(f"was-{name}", "") for name in actions.DETAILS}
    if form.get("no-image"):
        typed["image"] = ""
    try:
        if (upload := visit.uploads.get("picture")) is not None:
            is_private = _is_private(old or origin)
            typed["image"] = await actions.add_picture(peer, upload, is_private=is_private)
        now_ms = visit.now * 1000
        parsed_times, question = await asyncio.to_thread(
            form_times.read_times, form, visit.words, now_ms, old
        )
        if question:
            return _show_filled_form(old, origin, typed, digests, obstacle=question)
        details = typed | parsed_times
        if old is None:
            published = await actions.create(peer, details, origin)
        else:
            changed = {name for name, text in details.items() if digest_of(text) != digests[name]}
            names = changed | TIMES if changed & TIMES else changed
            published = await actions.change(peer, old.id, {name: details[name] for name in names})
    except ApiError as error:
        return _show_filled_form(old, origin, typed, digests, obstacle=error)
    # The form's token tells static/drafts.js which draft was published.
    return Moved(f"{path_of(published.id)}?saved={quote(form.get('once', ''), errors='replace')}")


async def attend(visit: Visit) -> Answer:
    """Publish whether the owner attends.

    The field ``saw`` has the start that the page showed. An answer may wait in an outbox for days,
    and does not count for another time.
    """
    answer = visit.form.get("answer")
    if answer not in {"yes", "no"}:
        raise ApiError("usage", visit.words.gettext("This form could not be read."))
    gathering = await gathering_at(visit)
    if "saw" in visit.form and visit.form["saw"] != str(gathering.start_ms or ""):
        raise ApiError("refused", visit.words.gettext("Not sent: this gathering has been moved."))
    request = Attend(gathering.id, answer == "yes")
    return Moved(path_of((await actions.attend(visit.peer, request)).id))


async def show_cancel(visit: Visit, error: ApiError | None) -> Answer:
    """Ask why a gathering is cancelled."""
    gathering = await gathering_at(visit)
    if not await asyncio.to_thread(queries.may_cancel, visit.peer, gathering):
        raise ApiError("refused", actions.MAY_NOT_CANCEL)
    if gathering.cancelled:
        # There is nothing left to ask. An error then comes from the undoing, whose button is on the
        # gathering's own page.
        if error:
            raise error
        return Moved(path_of(gathering.id))
    data = {
        "gathering": gathering,
        "item": _agenda_item(visit, gathering),
        "line_max": LINE_CHARACTERS_MAX,
    }
    return shown_form(visit, "gatherings/cancel.html", data, error)


async def cancel(visit: Visit) -> Answer:
    """Cancel a gathering, or undo that."""
    key = message_in(visit.path["gathering"]) or ""
    request = read_form(visit, Cancel, "cancelled", "reason", id=key, language=visit.words.language)
    return Moved(path_of((await actions.cancel(visit.peer, request)).id))


def _is_private(subject: Gathering | actions.Origin) -> bool:
    return bool(subject.readers if isinstance(subject, Gathering) else subject.group)


def _show_filled_form(
    old: Gathering | None,
    origin: actions.Origin,
    typed: actions.Details,
    digests: Mapping[str, str],
    *,
    obstacle: ApiError | form_times.Question | None = None,
) -> Answer:
    """Return the form with the texts ``typed``. ``old`` is None for a new gathering.

    ``digests`` are those of the details as they were first shown. ``obstacle`` is why a submitted
    form was not published: an error, or a reading of its times that must be confirmed.
    """
    error = obstacle if isinstance(obstacle, ApiError) else None
    data = {
        "gathering": old,
        "circle": _id_and_name(origin.circle),
        "poll": origin.poll.id if origin.poll else None,
        "is_private": _is_private(old or origin),
        "typed": typed,
        "was": digests,
        "zones": zone_names(),
        "line_max": LINE_CHARACTERS_MAX,
        "fault": error,
        "question": None if error else obstacle,
    }
    template_only = {"shown_times": form_times.shown_times(typed)}
    return Shown("gatherings/form.html", data, 400 if error else 200, template_only=template_only)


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
    # A dismissal is stored with the start, and reminders go by the start of the trusted version.
    read = partial(queries.read_gatherings, visit.peer, [gathering.id], is_trusted=True)
    reminders.dismiss(visit.peer, (await asyncio.to_thread(read)).values())
    return Moved(path_of(gathering.id) if visit.form.get("back") == "one" else "/gatherings")


async def watch_due(visit: Visit) -> JsonValue:
    """Return the number of reminders that are due."""
    return len(await asyncio.to_thread(reminders.due, visit.peer, visit.now * 1000))


async def send_feed(which: str, visit: Visit) -> Answer:
    """Send the list ``which`` as a calendar feed.

    A calendar app has no session, and shows the ``token`` in the feed's address instead. It gets
    only public gatherings.
    """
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


# ``everyday`` opens routes to paired devices, such as a phone. With ``needs_circles``, a progress
# bar replaces the page while circles are being indexed and the public network is off.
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
"""The pages that browsers must not cache: all, since a gathering may be private."""
WATCHES: tuple[Watch, ...] = everyday(
    Watch("gatherings.due", watch_due, ignores_chat=True),
    Watch("gatherings.one", watch_one),
    Watch("gatherings.lines", watch_lines),
)
