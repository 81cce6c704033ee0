"""The page of a conversation or a private group: its messages, its composer and their drafts.

The apps ``private`` and ``groups`` build a ``Chat`` for each request. ``resume`` or ``submit``
gives the state of the composer, and ``show`` turns that and a ``Window`` of messages into the data
for ``web/chat.html``. The *owner* is the person whose peer this is. A group can belong to a
*circle*, whose *steward* admits members and can hide messages. A name that ends in ``_no`` is a
``received_no``, a position in this peer's log. The *read mark* is the one up to which the owner has
read.

Each rendered form has a random id under which its text is saved, so two windows never overwrite
each other's text. A form that was filled from a draft deletes that draft when it first saves,
unless the draft has changed since. Submitting a form twice publishes it once, even across a
restart, because the owner's newest messages are searched for its text. An *item* is a form that the
browser keeps in its outbox, and sends until it is confirmed. The web app recognises a repeated item
by a stored receipt, so an item needs neither that search nor a draft.

The page's script fetches the lines again, and sends forms, with these parameters:

    part     only the part of the page that the script renews is wanted
    size     how many messages to show
    seen     the newest message is in view, so the chat is marked as read
    has      in a form: the stamps (``Line.stamp``) of the lines that need not be rendered again
    answer   the message that is being replied to, whose current text the reply bar shows
    show     the messages that the steward has hidden, and the owner wants to see anyway
"""

import asyncio
import secrets
from bisect import bisect_left
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import groupby, islice
from urllib.parse import urlencode

import msgspec
from msgspec.structs import replace

from lichen.appkit.chat_hiding import MINUTES_VIEW
from lichen.appkit.chat_joins import Join
from lichen.appkit.chat_marks import History
from lichen.appkit.chat_mentions import resolve_among
from lichen.appkit.chat_parts import Prepare, check_files_exist, prepare_parts, without_part
from lichen.appkit.edit_text import as_typed
from lichen.appkit.notify_levels import ALL, level_of
from lichen.appkit.own_circles import naming_circle
from lichen.appkit.private_posts import (
    PrivatePost,
    blocked,
    card_of,
    open_among,
    readers_of_chat,
    send_together,
    shown_in_group,
    silent_in_groups,
    with_caption,
)
from lichen.appkit.private_requests import PrivatePostRequest
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import parse_post_content
from lichen.feed.refs import is_msg_id
from lichen.node.attachments.files import attach_files
from lichen.node.errors import ApiError
from lichen.node.interface.correspondents import correspondents
from lichen.node.interface.page import Moved, Sent, Shown, Visit, digest_of
from lichen.node.interface.paths import segment_of
from lichen.node.interface.peer import Peer
from lichen.node.interface.readers import moved_among, old_readers, stolen_readers
from lichen.node.items import pending_item
from lichen.people.faces import Face
from lichen.people.mentions import Choices, Resolved, was_typed_as
from lichen.sdk.entries import Entry, read_entry
from lichen.sdk.forms import message_in, number_in
from lichen.sdk.mentions import AmbiguousNamesError, choices_in
from lichen.sdk.private_changes import delete_private, edit_private, react_privately
from lichen.store.errors import StoreError
from lichen.text.chat import chat_words
from lichen.text.names import linked_names
from lichen.words import N_

FORM_ID_CHARACTERS_MAX = 60
"""The longest form id to accept from a browser."""
DUPLICATE_SEARCH_MAX = 100
"""How many of the owner's newest messages are searched for the text of a form or draft."""
PAGE_SIZE = 50
"""How many messages a chat opens with."""
UNREAD_SIZE = 200
"""How many messages a chat opens with if the unread ones begin before the last ``PAGE_SIZE``."""
SIZE_MAX = 500
"""The most messages on a page. Earlier ones are on a page of their own."""
STAMP_CHARACTERS = 8
"""A stamp is short, since an open page sends those of all its lines when it asks for changes."""
PAUSE_MS_MAX = 5 * 60_000
"""Consecutive messages of one author are drawn as a group if they are less than this apart."""


class FormDraft(msgspec.Struct, frozen=True):
    """The unsent text of one rendered composer."""

    word: str
    """The random id of the form; empty for a composer that shows no saved draft."""
    text: str
    place: Mapping[str, JsonValue] = {}
    """The ``Chat.place`` of its chat, and under ``answers`` the id of the message that it quotes.
    """
    since: int = 0
    """The sequence of the owner's last message when the form was first shown.

    Only a later message can have been sent from this form.
    """
    saved_ms: float = 0.0

    @property
    def text_digest(self) -> str:
        """Return a digest of the text, which a form that shows this draft sends back as ``was``."""
        return digest_of(self.text)

    @property
    def excerpt(self) -> str:
        """Return the beginning of the text, for a list of chats or drafts."""
        return chat_words(self.text)

    @property
    def answers(self) -> MsgId | None:
        """Return the id of the message that the draft quotes, if any."""
        quoted_id = self.place.get("answers")
        return quoted_id if is_msg_id(quoted_id) else None


def saved_drafts(peer: Peer, kind: str) -> Iterator[FormDraft]:
    """Yield the drafts of the ``kind`` "private" or "group", the most recently saved first."""
    for saved in peer.private.drafts.all():
        # ``Chat._save`` stores a draft under "KIND FORM_ID", as its place with "text" and "since".
        fields = saved.value
        form_id = saved.place.removeprefix(f"{kind} ")
        if form_id == saved.place or not isinstance(fields, dict):
            continue
        text = fields.pop("text", None)
        since = fields.pop("since", None)
        if isinstance(text, str):
            yield FormDraft(
                word=form_id,
                text=text,
                place=fields,
                since=since if isinstance(since, int) else 0,
                saved_ms=saved.saved_ms,
            )


class Form(msgspec.Struct, frozen=True):
    """The composer as it is to be rendered: its draft, and why a submitted text was not sent."""

    draft: FormDraft
    said: Resolved = Resolved("")
    """The text with each ``@Name`` resolved to a person, if the writer is to check it."""
    is_preview: bool = False
    is_asked: bool = False
    """A name in the text matches several people, so the page asks who is meant."""
    fault: ApiError | None = None
    has_new_files: bool = False
    """Files came with this request. Nothing is sent yet, so that the writer can describe them."""
    edits: MsgId | None = None
    """The message that is being edited; None for a new message."""
    is_submitted: bool = False
    """The text came with this request, so the browser has no newer copy."""

    @property
    def why_unsent(self) -> ApiError | None:
        """Return the error to report for an item, with an ambiguous name as an error too."""
        return AmbiguousNamesError(self.said.open_names) if self.is_asked else self.fault


class Window(msgspec.Struct, frozen=True):
    """The messages that one page of a chat shows, from top to bottom."""

    posts: Sequence[PrivatePost]
    read_to_no: int
    """The read mark before this request; 0 if the chat was never read."""
    newest_no: int
    """Where the read mark moves once the page is seen, unless the mark is further already."""
    hidden_count: int
    """How many messages are left out because the owner blocks or mutes their authors."""
    earlier: int | str | None
    """The query ``before`` that leads to the page of earlier messages; None if there are none."""
    joins: Sequence[Join] = ()
    """Who joined or left the chat's circle in the period of these messages."""
    history: History = History()
    """The messages from long before the owner was invited, which do not count as unread."""


class Line(msgspec.Struct, frozen=True):
    """One message of a chat, with the headings and notes that are drawn around it."""

    post: PrivatePost
    day: str
    """The heading above the first message of a day; otherwise empty."""
    is_first_unread: bool
    is_last_own: bool
    is_continued: bool
    """The message is grouped with the one before it; see ``PAUSE_MS_MAX``."""
    answers: MsgId | None
    """The id of the message that this one quotes, or of a public thread that it replies to."""
    answered: PrivatePost | None
    """The message with the id ``answers``; None unless it can be shown in this chat."""
    reactions: Mapping[str, Sequence[FeedId]]
    """Who has reacted, by the emoji or word of the reaction."""
    card: Entry | None = None
    """Another app's message, such as an offer, that is drawn in place of the post's text."""
    is_withheld: bool = False
    """The steward has hidden the message, and the owner has not asked to see it."""
    joins: Sequence[Join] = ()
    """Who joined or left the circle between the previous message and this one."""

    def stamp(self, salt: str, faces: Mapping[FeedId, Face]) -> str:
        """Return a short digest that changes when the line has to be rendered again.

        It is empty if another app draws the message, which programs that read the JSON take for
        "may have changed". The template stamps such a line after drawing it, with ``stamp_with``.
        """
        return "" if self.post.entry or self.card else self.bubble_stamp(salt, faces)

    def bubble_stamp(self, salt: str, faces: Mapping[FeedId, Face]) -> str:
        """Return the stamp of what the chat itself draws, without what another app draws in it."""
        posts = [
            (
                post.key,
                post.said,
                post.is_edited,
                post.is_deleted,
                post.hidden_by,
                [*map(faces.get, (post.feed, *_mentioned_in(post)))],
            )
            for post in (self.post, self.answered)
            if post
        ]
        inputs = ascii(
            (salt, posts, self.is_last_own, self.is_continued, self.answers, self.reactions)
        )
        return digest_of(inputs)[:STAMP_CHARACTERS]

    @staticmethod
    def stamp_with(stamp: str, markup: str) -> str:
        """Combine a ``bubble_stamp`` with the markup that another app has drawn for the line."""
        return digest_of(ascii((stamp, markup)))[:STAMP_CHARACTERS]


async def version_of(peer: Peer, view: str) -> str:
    """Return a digest that changes when a chat in the private view ``view`` may have changed.

    A view is a set of tables built from the log. An open page watches the digest, to learn when to
    fetch its lines again.
    """
    return await asyncio.to_thread(_version_at, peer, await changes_of(peer, view))


async def changes_of(peer: Peer, view: str) -> tuple[int, ...]:
    """Return the change counters of ``view`` and of the view of the private circles.

    A chat depends on its circle too, which hides messages, admits members and gives them names.
    """
    views = (view, MINUTES_VIEW)
    await peer.private.folded(*views)
    return tuple(map(peer.private.views.changes, views))


def _version_at(peer: Peer, view_changes: tuple[int, ...]) -> str:
    changes = [view_changes, peer.private.changes()]
    # Besides the views, the lines depend on edits and reactions, on whom the owner blocks or
    # mutes, and on who is a stranger.
    return digest_of([*changes, sorted(silent_in_groups(peer)), len(peer.known())])


def _with_joins(
    visit: Visit, lines: list[Line], joins: Sequence[Join]
) -> tuple[list[Line], list[Join]]:
    """Put the notes on who joined or left between the lines of a chat.

    Returns the lines, each with the notes above it, and the notes below the last line. Consecutive
    joins of one day become one note, and so do consecutive leaves.
    """
    if not joins:
        return lines, []
    times = [line.post.shown_ms for line in lines]
    # Gap i is the space above line i, and the last gap is below the last line.
    day_above_gap = ["", *(visit.words.day(at_ms / 1000, visit.now) for at_ms in times)]
    notes_in_gap: list[list[Join]] = [[] for _ in day_above_gap]
    last_heading_in_gap = [*day_above_gap]
    new_lines = [*lines]

    def merge_key(join: Join) -> tuple[int, str, bool]:
        day = visit.words.day(join.at_ms / 1000, visit.now)
        return bisect_left(times, join.at_ms), day, join.is_leave

    for (gap, day, _), run in groupby(sorted(joins, key=lambda join: join.at_ms), merge_key):
        merged = [*run]
        people = tuple(dict.fromkeys(feed for join in merged for feed in join.people))
        # A day's heading goes above whatever comes first on that day, a note or a message.
        note_heading = "" if day == last_heading_in_gap[gap] else day
        notes_in_gap[gap].append(replace(merged[0], people=people, day=note_heading))
        last_heading_in_gap[gap] = day
        if gap < len(lines):
            day_of_line = day_above_gap[gap + 1]
            line_heading = "" if day == day_of_line else day_of_line
            new_lines[gap] = replace(
                lines[gap], joins=notes_in_gap[gap], day=line_heading, is_continued=False
            )
    return new_lines, notes_in_gap[-1]


def _mentioned_in(post: PrivatePost) -> list[FeedId]:
    return [FeedId(feed) for _start, _end, _label, feed in linked_names(post.said.text)]


def _people_in(
    window: Window, lines: Sequence[Line], resolved: Resolved, answered: PrivatePost | None
) -> set[FeedId]:
    """Return the people whom the lines and the composer name, and whose faces the page needs."""
    posts = [*window.posts, answered, *(line.answered for line in lines)]
    people = {feed for post in posts if post for feed in (post.feed, post.hidden_by) if feed}
    people |= {feed for join in window.joins for feed in join.people}
    people |= {feed for line in lines for feeds in line.reactions.values() for feed in feeds}
    people |= {name.feed for name in resolved.named if name.feed is not None}
    return people | {
        feed for name in resolved.named for candidate in name.fits for feed in candidate.feeds
    }


class Chat(msgspec.Struct, frozen=True):
    """The chat of a conversation or group during one request."""

    visit: Visit
    path: str
    """The path of the chat's page."""
    view: str
    """The name of the private view that lists the chat's messages."""
    place: Mapping[str, JsonValue]
    """The fields that tell this chat's drafts from others: its people, or its group and thread."""
    readers: Collection[FeedId]
    """The people of the conversation including the owner, or the members of the group."""
    group: str | None = None
    """The id of the group; None for a conversation."""
    changes: tuple[int, ...] | None = None
    """For a group, the result of ``changes_of`` from before ``readers`` were read.

    With later counters, a page could have the newest version but lack a member who was added in
    between, and would not be renewed.
    """
    circle: Circle | None = None
    """The circle whose chat this is, if any. The keys of one member are shown as one person."""

    @property
    def _kind(self) -> str:
        """Return the word with which the storage keys of this chat's drafts begin."""
        return "group" if self.group else "private"

    @property
    def _is_item(self) -> bool:
        """Return whether this request is an item of an outbox, and not published yet."""
        return pending_item(self.visit.peer.id) is not None

    def find(self, key: object, *, is_revealed: bool = False) -> PrivatePost | None:
        """Return the message with an id; None if it has other readers, or its author is hidden.

        The owner hides an author by a block or, in a group, by a mute. A message that the steward
        has hidden comes without its text, unless ``is_revealed``.
        """
        peer = self.visit.peer
        opened = open_among(peer, key, self.readers, self.group) if is_msg_id(key) else None
        if opened is None or opened.stored.author in blocked(peer):
            return None
        post = PrivatePost.read(peer, opened, is_revealed=is_revealed)
        if post is None or (self.group and not shown_in_group(peer, [post])):
            return None
        return self._captioned(post)

    def _captioned(self, post: PrivatePost) -> PrivatePost:
        """Return a post with its text in the owner's language, if it announces a card."""
        return with_caption(self.visit.peer, post, self.circle, self.visit.words)

    async def _find_optional(self, key: MsgId | None) -> PrivatePost | None:
        return await asyncio.to_thread(self.find, key) if key else None

    async def show(
        self, form: Form, read: Callable[[int], Window], mark_read: Callable[[int], None]
    ) -> Shown:
        """Return the page, and mark the chat as read if the page is seen.

        ``read`` returns the window with a given number of messages, and runs in a thread.
        ``mark_read`` moves the read mark to a ``received_no``.
        """
        peer = self.visit.peer
        query = self.visit.query
        await peer.private.folded(self.view)
        since = peer.log.received(peer.id)
        changes = self.changes or await changes_of(peer, self.view)

        def read_all() -> tuple[str, tuple[Window, int, list[Line]], set[FeedId]]:
            # The version comes first, so that it is never newer than the lines.
            return _version_at(peer, changes), self._read_lines(read), self._strangers()

        version, (window, size, lines), strangers = await asyncio.to_thread(read_all)
        lines, last_joins = _with_joins(self.visit, lines, window.joins)
        hosts = await asyncio.to_thread(peer.hosts)
        circle = await asyncio.to_thread(naming_circle, peer, self.circle) if self.circle else None
        community = await asyncio.to_thread(peer.circles.community, circle) if circle else None
        # A steward can admit a member's new key in place of the old one, as after a lost phone.
        replaced = {**community.replaced} if community else {}
        own_earlier_keys = community.member(peer.id).earlier if community else ()
        answered = await self._find_optional(form.edits or form.draft.answers)

        is_seen = "part" not in query or "seen" in query
        if is_seen and window.newest_no > window.read_to_no:
            with suppress(StoreError):  # the chat is shown even if the mark cannot be saved
                mark_read(window.newest_no)

        # The page also names the readers whose keys a host keeps, since that host can read too.
        people = _people_in(window, lines, form.said, answered) | (hosts.keys() & self.readers)
        # A mention shows what tells a reader from a namesake.
        mentioned = {feed for post in window.posts for feed in _mentioned_in(post)}
        people |= mentioned.intersection(self.readers)
        senders = [*dict.fromkeys(post.feed for post in window.posts if post.feed in strangers)]
        moved = await asyncio.to_thread(self._old_readers)
        refs = [self.group] if self.group else self.readers
        # The page warns of readers whose keys a steward has declared stolen. A part renews the
        # header, and only the header of a conversation depends on them.
        skips_stolen = self.group and "part" in query
        stolen = {} if skips_stolen else await asyncio.to_thread(stolen_readers, peer, refs)
        faces = await peer.faces(
            {*people, *moved, *stolen, *islice(self.readers, PAGE_SIZE)},
            unpictured=strangers if senders else (),
            circle=circle,
            is_private=True,
        )
        may_hide = self.circle is not None and self.circle.steward == peer.id
        before = {"before": query["before"]} if query.get("before") else {}
        # Stamps may appear in URLs, where they must not confirm a guess of the text. So the salt
        # begins with a secret of the owner. The rest is what affects the markup of every line.
        salt = digest_of(
            [peer.private.mark_of(b"stamps"), before, len(self.readers), replaced, may_hide]
        )
        drafts = [] if "part" in query else self._drafts()
        data: dict[str, object] = {
            "chat": {
                "lines": lines,
                "stamps": [line.stamp(salt, faces) for line in lines],
                "card_stamps": {
                    line.post.key: line.bubble_stamp(salt, faces)
                    for line in lines
                    if line.post.entry or line.card
                },
                "has": {*self.visit.form.get("has", "").split(".")} - {""},
                "earlier": window.earlier,
                "hidden_count": window.hidden_count,
                "read_to_no": window.read_to_no,
                "size": size,
                "page_size": PAGE_SIZE,
                "size_max": SIZE_MAX,
                "version": version,
                "since": since,
                "query": before,
                "is_part": "part" in query,
                "requests_by": senders,
                "own_ids": tuple(dict.fromkeys((*peer.private.own_ids, *own_earlier_keys))),
                "replaced": replaced,
                "last_joins": last_joins,
                "may_hide": may_hide,
                "is_muted": "part" not in query and level_of(peer, self.group, self.readers) != ALL,
            },
            "path": self.path,
            "is_first": not before,
            "typed": form,
            "readers": self.readers,
            "moved": moved,
            "stolen": [*stolen],
            "answered": answered,
            "new_word": secrets.token_urlsafe(12),  # the id of the form that is rendered now
            "begun": [draft for draft in drafts if draft.word != form.draft.word],
            "faces": faces,
        }
        if self._is_item:
            data["fault"] = form.why_unsent
        return Shown("web/chat.html", data, 400 if form.fault else 200, is_part="part" in query)

    def _old_readers(self) -> dict[FeedId, FeedId]:
        """Map each old key that can read here to the identity to which its person has moved.

        In a group, a key that has left may still be able to read.
        """
        peer = self.visit.peer
        return old_readers(peer, [self.group]) if self.group else moved_among(peer, self.readers)

    def _strangers(self) -> set[FeedId]:
        """Return the readers whom the owner does not know. Their messages are shown as requests.

        Nobody is a stranger in a group, or in a conversation in which the owner has written.
        """
        peer = self.visit.peer
        is_joined = self.group or peer.private.has_written_to(self.readers)
        return set() if is_joined else {*self.readers} - correspondents(peer)

    def _read_lines(self, read: Callable[[int], Window]) -> tuple[Window, int, list[Line]]:
        """Return the window, the number of messages that was asked of ``read``, and the lines."""
        requested_size = number_in(self.visit.query, "size")
        size = min(requested_size or PAGE_SIZE, SIZE_MAX)
        window = read(size)
        # Try to reach back to the read mark, so that the page can open at the first unread message.
        if not requested_size and window.read_to_no and self._begins_unread(window):
            size = UNREAD_SIZE
            window = read(size)
        window = replace(window, posts=[*map(self._captioned, window.posts)])
        return window, size, [*self._lines(window)]

    def _is_unread(self, window: Window, post: PrivatePost) -> bool:
        number = post.stored.received_no
        is_new = number > window.read_to_no and not window.history.has(post.shown_ms, number)
        return is_new and post.feed not in self.visit.peer.private.own_ids

    def _begins_unread(self, window: Window) -> bool:
        """Return whether the unread messages may begin on an earlier page than the window."""
        return bool(window.earlier and window.posts and self._is_unread(window, window.posts[0]))

    def _lines(self, window: Window) -> Iterator[Line]:
        visit = self.visit
        posts = {post.key: post for post in window.posts}
        reactions = visit.peer.private.reactions(posts)
        unread = (
            post
            for post in window.posts
            if self._is_unread(window, post) and not (post.is_deleted or post.hidden_by)
        )
        first_unread = None if self._begins_unread(window) else next(unread, None)
        last_own = next(
            (post for post in reversed(window.posts) if post.feed == visit.peer.id), None
        )
        previous = None
        previous_day = ""
        to_reveal = visit.query.get("show", "").split(".")
        for listed in window.posts:
            is_revealed = listed.hidden_by is not None and segment_of(listed.key) in to_reveal
            revealed = self.find(listed.key, is_revealed=True) if is_revealed else None
            post = revealed or listed
            day = visit.words.day(post.shown_ms / 1000, visit.now)
            answered_id = post.said.quote or self._public_root(post, posts)
            is_continued = (
                previous is not None
                and not (previous.hidden_by or post.hidden_by)
                and (previous.feed, previous_day) == (post.feed, day)
                and abs(post.shown_ms - previous.shown_ms) < PAUSE_MS_MAX
            )
            answered = (posts.get(answered_id) or self.find(answered_id)) if answered_id else None
            yield Line(
                post=post,
                day="" if day == previous_day else day,
                is_first_unread=post is first_unread,
                is_last_own=post is last_own,
                is_continued=is_continued,
                answers=answered_id,
                answered=answered,
                reactions=reactions.get(post.key, {}),
                card=card_of(visit.peer, post, self.group, self.circle),
                is_withheld=post.hidden_by is not None and not is_revealed,
            )
            previous = post
            previous_day = day

    def _public_root(self, post: PrivatePost, ids_on_page: Collection[MsgId]) -> MsgId | None:
        """Return the root of a post's thread if it replies only to public messages; else None.

        A private root says nothing about what a post answers, since the chat chooses it by itself.
        """
        if any(key in ids_on_page for key in post.causes):
            return None
        causes = map(self.visit.peer.log.get, post.causes)
        is_public = all(cause and not read_entry(cause).is_private for cause in causes)
        return post.said.root if is_public else None

    async def resume(self) -> Form:
        """Return the composer for a page that is opened, by default with the chat's latest draft.

        The query ``edit`` selects an own message to edit instead, and ``draft`` another draft.
        """
        query = self.visit.query
        peer = self.visit.peer
        draft = FormDraft("", "", since=peer.log.received(peer.id))
        edited = await self._find_optional(message_in(query.get("edit", "")))
        if edited is not None and edited.may_change(peer.id) and not edited.hidden_by:
            text = await as_typed(peer, edited.said.text, self.readers, is_private=True)
            return Form(replace(draft, text=text), edits=edited.key)
        drafts = [] if "part" in query else await asyncio.to_thread(self._drafts)
        for saved in drafts:
            if query.get("draft") not in {None, saved.word}:
                continue
            # The peer may have stopped between sending a message and deleting its draft.
            if not await asyncio.to_thread(self._find_sent, saved):
                draft = saved
                break
            with suppress(StoreError):
                self._drop(saved.word)
        if "answer" in query:
            draft = replace(draft, place={"answers": message_in(query["answer"])})
        return Form(draft)

    async def submit(self, prepare: Prepare) -> Moved | Form:
        """Carry out a form of the page. Return a redirect, or else the composer to show again.

        The field ``act`` names the button; by default the text is sent, or replaces that of the
        message in ``edits``. ``prepare`` is the app's function that builds a post for this chat.
        """
        visit = self.visit
        act = self.visit.form.get("act")
        if act == "lines":  # a request for changes, whose stamps are too many for a URL
            return await self.resume()
        if act in {"react", "delete"}:
            try:
                return self._redirect_to(await self._delete_or_react(act), keeps_page=True)
            except ApiError as error:
                return replace(await self.resume(), fault=error)
        edits = visit.form.get("edits")
        form = Form(
            self._submitted_draft(), edits=edits if is_msg_id(edits) else None, is_submitted=True
        )
        try:
            written = await attach_files(visit, is_private=True)
            form = replace(form, draft=replace(form.draft, text=written.text))
            if "part" not in visit.query:  # the script keeps a message until it is sent
                self._try_save(form.draft)
            if act == "unanswer":  # "Remove the quote", which ``_submitted_draft`` has done
                return form
            if act == "preview" or (written.has_new and not self._is_item):
                resolved, _choices = await self._resolve(written.text)
                is_blank = not written.text.strip()
                return replace(
                    form, said=resolved, is_preview=not is_blank, has_new_files=written.has_new
                )
            return await (self._edit(form) if edits else self._send(form, prepare))
        except ApiError as error:
            self._try_save(form.draft)
            return replace(form, fault=error)

    async def autosave(self) -> Sent:
        """Save the text that is being typed, or delete its draft if it was sent.

        Raises StoreError.
        """
        draft = self._submitted_draft()
        self._save(replace(draft, text="") if await self._find_repeated(draft) else draft)
        return Sent(b"", "text/plain")

    async def _send(self, form: Form, prepare: Prepare) -> Moved | Form:
        """Publish the form's text, unless it was published before or has an ambiguous name."""
        draft = form.draft
        key = await self._find_repeated(draft)
        if key is None:
            if self._is_item:
                await asyncio.to_thread(check_files_exist, self.visit.peer, draft.text)
            resolved, choices = await self._resolve(draft.text)
            request = PrivatePostRequest(text=draft.text, quote=draft.answers, mentions={**choices})
            parts = await prepare_parts(prepare, request)
            if resolved.open_names:
                return replace(form, said=resolved, is_asked=True)
            key = (await send_together(self.visit.peer, parts))[0].key
        # The message is sent. An error here must not make the user send it again.
        self._try_save(replace(draft, text=""))
        return self._redirect_to(key)

    async def _edit(self, form: Form) -> Moved | Form:
        key = await self._message_in_field("edits")
        resolved, choices = await self._resolve(form.draft.text)
        if resolved.open_names:
            return replace(form, said=resolved, is_asked=True)
        await edit_private(self.visit.peer, key, form.draft.text, choices)
        return self._redirect_to(key, keeps_page=True)

    async def _delete_or_react(self, act: str) -> MsgId:
        """Delete a message, or react to it; no ``expression`` withdraws the reaction."""
        peer = self.visit.peer
        key = await self._message_in_field("message")
        if act == "delete":
            await delete_private(peer, key)
        else:
            await react_privately(peer, key, self.visit.form.get("expression"))
        return key

    async def _message_in_field(self, field: str) -> MsgId:
        """Return the id in a form field. Raises ApiError unless it is a message of this chat."""
        key = self.visit.form.get(field, "")
        if (post := await asyncio.to_thread(self.find, key)) is None:
            raise ApiError("not-found", N_("This message is not in this chat."))
        return post.key

    async def _resolve(self, text: str) -> tuple[Resolved, Choices]:
        """Resolve each ``@Name`` in a text, using the people whom the writer chose in the form."""
        choices = choices_in(self.visit.form)
        return await asyncio.to_thread(self._resolve_with, text, choices)

    def _resolve_with(self, text: str, choices: Choices) -> tuple[Resolved, Choices]:
        peer = self.visit.peer
        return resolve_among(peer, text, choices, readers_of_chat(peer, self.readers, self.group))

    def _redirect_to(self, key: MsgId, *, keeps_page: bool = False) -> Moved:
        """Redirect to a message on the newest page or, with ``keeps_page``, on the form's page."""
        before = keeps_page and self.visit.query.get("before")
        query = f"?{urlencode({'before': before})}" if before else ""
        return Moved(f"{self.path}{query}#m-{segment_of(key)}")

    def _drafts(self) -> list[FormDraft]:
        """Return the drafts of this chat, the most recently saved first."""
        return [
            draft
            for draft in saved_drafts(self.visit.peer, self._kind)
            if all(draft.place.get(name) == value for name, value in self.place.items())
        ]

    def _submitted_draft(self) -> FormDraft:
        form = self.visit.form
        form_id = form.get("draft", "")[:FORM_ID_CHARACTERS_MAX]
        since = number_in(form, "since")
        quoted_id = None if form.get("act") == "unanswer" else form.get("answers")
        place = {**self.place, "answers": quoted_id if is_msg_id(quoted_id) else None}
        return FormDraft(form_id, form.get("text", ""), place, since or 0)

    async def _find_repeated(self, draft: FormDraft) -> MsgId | None:
        """Return the message that this form has already published, as when a response was lost.

        Returns None if there is none. A form without ``since``, such as that of an edit, is not
        looked up.
        """
        if self._is_item or number_in(self.visit.form, "since") is None:
            return None
        return await asyncio.to_thread(self._find_sent, draft)

    def _find_sent(self, draft: FormDraft) -> MsgId | None:
        """Return the owner's message in this chat that has a draft's text and is newer; or None."""
        peer = self.visit.peer
        last = peer.log.received(peer.id)
        # A text with many files is sent in parts, of which the search meets the last first. This is
        # the text without the files of the parts met so far, and in the end that of the first part.
        rest = draft.text
        for sequence in range(last, max(draft.since, last - DUPLICATE_SEARCH_MAX), -1):
            stored = peer.log.at(peer.id, sequence)
            opened = stored and open_among(peer, stored.key, self.readers, self.group)
            sent = opened and parse_post_content(opened.content)
            if not (opened and sent):
                continue
            typed = {draft.text, rest}
            # Sending turns names into links, and can replace a name with the person's public one.
            choices = choices_in(self.visit.form)
            texts = typed | {self._resolve_with(text, choices)[0].text for text in typed}
            if any(was_typed_as(peer, peer.id, sent.text, text) for text in texts):
                return opened.stored.key
            rest = without_part(rest, sent.text) or draft.text
        return None

    def _try_save(self, draft: FormDraft) -> None:
        """Save a draft. If it is too long or the disk is full, the response still has the text."""
        if self._is_item:  # the outbox has it until it is published
            return
        with suppress(StoreError):
            self._save(draft)

    def _save(self, draft: FormDraft) -> None:
        """Save a draft, or delete it if it is blank. Raises StoreError."""
        drafts = self.visit.peer.private.drafts
        form = self.visit.form
        if draft.word and draft.text.strip():
            fields = {**draft.place, "text": draft.text, "since": draft.since}
            drafts.save(f"{self._kind} {draft.word}", fields, self.visit.now * 1000)
        else:
            self._drop(draft.word)
        # The form was filled from the draft ``continues``, which this one replaces. If its text no
        # longer has the digest ``was``, another window has changed it, and it stays.
        continued_id = form.get("continues", "")[:FORM_ID_CHARACTERS_MAX]
        saved = drafts.get(f"{self._kind} {continued_id}") if continued_id else None
        text = saved.value.get("text") if saved and isinstance(saved.value, dict) else None
        if text is not None and digest_of(text) == form.get("was"):
            self._drop(continued_id)

    def _drop(self, form_id: str) -> None:
        self.visit.peer.private.drafts.drop(f"{self._kind} {form_id}")
