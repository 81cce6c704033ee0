"""The chat page of conversations and groups: its lines, its composer, and the drafts of that.

Each rendered form has a random id under which its text is saved, so two windows never overwrite
each other's text. A form that shows a draft replaces it on its first save, unless the draft has
changed since. Submitting a form twice publishes it once, even across a restart. An item from the
browser's outbox is recognised by its receipt instead, and never becomes a draft.

The page's script fetches the lines again with the query ``part``, and sends forms with it.
``size`` is then the number of messages, ``seen`` says that the newest is in view, and ``has`` lists
the stamps of the lines that need not be rendered again. ``answer`` asks for the current words of
the message in the reply bar. ``show`` lists the hidden messages that the reader wants to see.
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
from lichen.words import N_

FORM_ID_CHARACTERS_MAX = 60
"""The longest form id to accept from a browser."""
DUPLICATE_SEARCH_MAX = 100
"""How many of the owner's newest messages are searched for one that was already sent."""
PAGE_SIZE = 50
"""The messages that a chat opens with."""
UNREAD_SIZE = 200
"""The same, if that many are needed to begin at the read mark."""
SIZE_MAX = 500
"""The most messages on a page. Earlier ones are on a page of their own."""
STAMP_CHARACTERS = 8
"""An open chat sends the stamps of all its lines whenever it asks for changes."""
PAUSE_MS_MAX = 5 * 60_000
"""Messages of one author within this time are grouped."""


class FormDraft(msgspec.Struct, frozen=True):
    """The unsent text of a form. ``word`` is the form's id, and ``place`` says where it belongs.

    ``since`` is the number of the owner's last message when the form was first shown.
    """

    word: str
    text: str
    place: Mapping[str, JsonValue] = {}
    since: int = 0
    saved_ms: float = 0.0

    @property
    def was(self) -> str:
        """Return the digest of the text. Put it into the form's field ``was``."""
        return digest_of(self.text)

    @property
    def words(self) -> str:
        """Return its first words, for a list."""
        return chat_words(self.text)

    @property
    def answers(self) -> MsgId | None:
        """Return the message that it quotes."""
        given = self.place.get("answers")
        return given if is_msg_id(given) else None


def saved_drafts(peer: Peer, kind: str) -> Iterator[FormDraft]:
    """Yield the drafts of one kind of form, the most recently saved first."""
    for saved in peer.private.drafts.all():
        value = saved.value
        word = saved.place.removeprefix(f"{kind} ")
        if word != saved.place and isinstance(value, dict):
            text = value.pop("text", None)
            since = value.pop("since", None)
            if isinstance(text, str):
                began = since if isinstance(since, int) else 0
                yield FormDraft(word, text, value, began, saved.saved_ms)


class Form(msgspec.Struct, frozen=True):
    """The state of the composer, and the reason for showing it again."""

    draft: FormDraft
    said: Resolved = Resolved("")
    """The text with its mentions resolved."""
    is_preview: bool = False
    is_asked: bool = False
    """A name in the text matches several people."""
    fault: ApiError | None = None
    has_new_files: bool = False
    edits: MsgId | None = None
    """The message whose text it replaces."""
    is_submitted: bool = False
    """The text came with this request, so the browser has no newer copy."""

    @property
    def why_unsent(self) -> ApiError | None:
        """Return its fault, or its question about a name as an error."""
        return AmbiguousNamesError(self.said.open_names) if self.is_asked else self.fault


class Window(msgspec.Struct, frozen=True):
    """The messages of a page, in order. Seeing them marks the chat as read up to ``newest_no``.

    ``earlier`` is the ``before`` of the previous page, or None.
    """

    posts: Sequence[PrivatePost]
    read_to_no: int
    newest_no: int
    hidden_count: int
    earlier: int | str | None
    joins: Sequence[Join] = ()
    """Who joined its circle in the time that it covers."""
    history: History = History()


class Line(msgspec.Struct, frozen=True):
    """A message with what is shown around it."""

    post: PrivatePost
    day: str
    """The name of its day, if it is the first of that."""
    is_first_unread: bool
    is_last_own: bool
    is_continued: bool
    """The previous message is by the same author, and only just older."""
    answers: MsgId | None
    """What its author chose to quote, or the public thread that it answers privately."""
    answered: PrivatePost | None
    """That message, if it has the same readers."""
    reactions: Mapping[str, Sequence[FeedId]]
    card: Entry | None = None
    """Another app's message that is drawn in place of its text."""
    is_withheld: bool = False
    """The steward has hidden it, and the reader has not asked to see it."""
    joins: Sequence[Join] = ()
    """Who joined since the previous message."""

    def stamp(self, salt: str, faces: Mapping[FeedId, Face]) -> str:
        """Return a text that changes with the message's markup; none for another app's message."""
        return "" if self.post.entry or self.card else self.bubble_stamp(salt, faces)

    def bubble_stamp(self, salt: str, faces: Mapping[FeedId, Face]) -> str:
        """Return a text that changes with the message's markup, apart from another app's."""
        posts = [
            (p.key, p.said, p.is_edited, p.is_deleted, p.hidden_by, faces.get(p.feed))
            for p in (self.post, self.answered)
            if p
        ]
        shown = ascii(
            (salt, posts, self.is_last_own, self.is_continued, self.answers, self.reactions)
        )
        return digest_of(shown)[:STAMP_CHARACTERS]

    @staticmethod
    def stamp_with(stamp: str, markup: str) -> str:
        """Return a stamp that also changes with what another app has drawn."""
        return digest_of(ascii((stamp, markup)))[:STAMP_CHARACTERS]


async def version_of(peer: Peer, view: str) -> str:
    """Return a text that changes whenever the lines of a chat in this view may have changed."""
    return await asyncio.to_thread(_version_at, peer, await changes_of(peer, view))


async def changes_of(peer: Peer, view: str) -> tuple[int, ...]:
    """Return the changes of a view and of the private circles, which hide, admit and name."""
    views = (view, MINUTES_VIEW)
    await peer.private.folded(*views)
    return tuple(map(peer.private.views.changes, views))


def _version_at(peer: Peer, view_changes: tuple[int, ...]) -> str:
    changes = [view_changes, peer.private.changes()]
    return digest_of([*changes, sorted(silent_in_groups(peer)), len(peer.known())])


def _with_joins(
    visit: Visit, lines: list[Line], joins: Sequence[Join]
) -> tuple[list[Line], list[Join]]:
    """Give each line the joins and leaves before it, merged by day. Also return the later ones."""
    if not joins:
        return lines, []
    times = [line.post.shown_ms for line in lines]
    days = ["", *(visit.words.day(each / 1000, visit.now) for each in times)]
    notes: list[list[Join]] = [[] for _ in days]
    placed = [*lines]
    named = [*days]  # the last day that has a heading, in each gap between the lines

    def place_of(join: Join) -> tuple[int, str, bool]:
        day = visit.words.day(join.at_ms / 1000, visit.now)
        return bisect_left(times, join.at_ms), day, join.is_leave

    for (index, day, _), run in groupby(sorted(joins, key=lambda each: each.at_ms), place_of):
        same = [*run]
        people = tuple(dict.fromkeys(feed for each in same for feed in each.people))
        notes[index].append(replace(same[0], people=people, day="" if day == named[index] else day))
        named[index] = day
        if index < len(lines):
            next_day = "" if day == days[index + 1] else days[index + 1]
            placed[index] = replace(
                lines[index], joins=notes[index], day=next_day, is_continued=False
            )
    return placed, notes[-1]


def _people_in(
    window: Window, lines: Sequence[Line], said: Resolved, answered: PrivatePost | None
) -> set[FeedId]:
    """Return whom the lines and the composer name."""
    posts = [*window.posts, answered, *(line.answered for line in lines)]
    people = {feed for post in posts if post for feed in (post.feed, post.hidden_by) if feed}
    people |= {feed for each in window.joins for feed in each.people}
    people |= {feed for line in lines for feeds in line.reactions.values() for feed in feeds}
    people |= {each.feed for each in said.named if each.feed is not None}
    return people | {feed for each in said.named for fit in each.fits for feed in fit.feeds}


class Chat(msgspec.Struct, frozen=True):
    """The chat of a conversation or group during one request."""

    visit: Visit
    path: str
    view: str
    """The private view that lists its messages."""
    place: Mapping[str, JsonValue]
    """Where its drafts belong."""
    readers: Collection[FeedId]
    group: str | None = None
    changes: tuple[int, ...] | None = None
    """The changes of its view before the readers were read, if those can change."""
    circle: Circle | None = None
    """The circle whose chat it is. The keys of one member are shown as one person."""

    @property
    def _kind(self) -> str:
        return "group" if self.group else "private"

    @property
    def _is_item(self) -> bool:
        return pending_item(self.visit.peer.id) is not None

    def find(self, key: object, *, is_revealed: bool = False) -> PrivatePost | None:
        """Return a message if it has the readers of this chat, and its author is not hidden."""
        peer = self.visit.peer
        opened = open_among(peer, key, self.readers, self.group) if is_msg_id(key) else None
        if opened is None or opened.stored.author in blocked(peer):
            return None
        post = PrivatePost.read(peer, opened, is_revealed=is_revealed)
        if post is None or (self.group and not shown_in_group(peer, [post])):
            return None
        return self._captioned(post)

    def _captioned(self, post: PrivatePost) -> PrivatePost:
        return with_caption(self.visit.peer, post, self.circle, self.visit.words)

    async def _find_given(self, key: MsgId | None) -> PrivatePost | None:
        return await asyncio.to_thread(self.find, key) if key else None

    async def show(
        self, form: Form, read: Callable[[int], Window], mark_read: Callable[[int], None]
    ) -> Shown:
        """Return the answer for ``web/chat.html``. ``read`` returns the newest so many messages."""
        peer = self.visit.peer
        query = self.visit.query
        await peer.private.folded(self.view)
        since = peer.log.received(peer.id)
        changes = self.changes or await changes_of(peer, self.view)

        def read_all() -> tuple[str, tuple[Window, int, list[Line]], set[FeedId]]:
            return _version_at(peer, changes), self._read(read), self._unknown()

        version, (window, size, lines), unknown = await asyncio.to_thread(read_all)
        lines, last_joins = _with_joins(self.visit, lines, window.joins)
        hosts = await asyncio.to_thread(peer.hosts)
        circle = await asyncio.to_thread(naming_circle, peer, self.circle) if self.circle else None
        community = await asyncio.to_thread(peer.circles.community, circle) if circle else None
        replaced = {**community.replaced} if community else {}
        earlier = community.member(peer.id).earlier if community else ()
        answered = await self._find_given(form.edits or form.draft.answers)
        is_seen = "part" not in query or "seen" in query
        if is_seen and window.newest_no > window.read_to_no:
            with suppress(StoreError):
                mark_read(window.newest_no)
        people = _people_in(window, lines, form.said, answered) | (hosts.keys() & self.readers)
        senders = [*dict.fromkeys(post.feed for post in window.posts if post.feed in unknown)]
        moved = await asyncio.to_thread(self._old_readers)
        refs = [self.group] if self.group else self.readers
        # A part renews the header, and only that of a conversation depends on stolen keys.
        is_unused = self.group and "part" in query
        stolen = {} if is_unused else await asyncio.to_thread(stolen_readers, peer, refs)
        faces = await peer.faces(
            {*people, *moved, *stolen, *islice(self.readers, PAGE_SIZE)},
            unpictured=unknown if senders else (),
            circle=circle,
            is_private=True,
        )
        may_hide = self.circle is not None and self.circle.steward == peer.id
        before = {"before": query["before"]} if query.get("before") else {}
        # Stamps may appear in URLs, where they must not confirm a guess of the text.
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
                "has": {*self.visit.form.get("has", query.get("has", "")).split(".")} - {""},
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
                "has_old_script": "has" in query,  # only that of release 0.3.0 has it in the URL
                "requests_by": senders,
                "own_ids": tuple(dict.fromkeys((*peer.private.own_ids, *earlier))),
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
            "new_word": secrets.token_urlsafe(12),
            "begun": [each for each in drafts if each.word != form.draft.word],
            "faces": faces,
        }
        if self._is_item:
            data["fault"] = form.why_unsent
        return Shown("web/chat.html", data, 400 if form.fault else 200, is_part="part" in query)

    def _old_readers(self) -> dict[FeedId, FeedId]:
        """Return the old keys that can read here. In a group, one that has left may too."""
        peer = self.visit.peer
        return old_readers(peer, [self.group]) if self.group else moved_among(peer, self.readers)

    def _unknown(self) -> set[FeedId]:
        """Return the readers whose messages here are requests."""
        peer = self.visit.peer
        is_joined = self.group or peer.private.has_written_to(self.readers)
        return set() if is_joined else {*self.readers} - peer.known()

    def _read(self, read: Callable[[int], Window]) -> tuple[Window, int, list[Line]]:
        asked = number_in(self.visit.query, "size")
        window = read(size := min(asked or PAGE_SIZE, SIZE_MAX))
        if not asked and window.read_to_no and self._begins_unread(window):
            window = read(size := UNREAD_SIZE)
        window = replace(window, posts=[*map(self._captioned, window.posts)])
        return window, size, [*self._lines(window)]

    def _is_unread(self, window: Window, post: PrivatePost) -> bool:
        number = post.stored.received_no
        is_new = number > window.read_to_no and not window.history.has(post.shown_ms, number)
        return is_new and post.feed not in self.visit.peer.private.own_ids

    def _begins_unread(self, window: Window) -> bool:
        """Return whether the read mark is before the window."""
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
            (each for each in reversed(window.posts) if each.feed == visit.peer.id), None
        )
        last = None
        last_day = ""
        asked = visit.query.get("show", "").split(".")
        for listed in window.posts:
            is_asked = listed.hidden_by is not None and segment_of(listed.key) in asked
            post = (self.find(listed.key, is_revealed=True) if is_asked else None) or listed
            day = visit.words.day(post.shown_ms / 1000, visit.now)
            answers = post.said.quote or self._public_root(post, posts)
            yield Line(
                post,
                "" if day == last_day else day,
                post is first_unread,
                post is last_own,
                last is not None
                and not (last.hidden_by or post.hidden_by)
                and (last.feed, last_day) == (post.feed, day)
                and abs(post.shown_ms - last.shown_ms) < PAUSE_MS_MAX,
                answers,
                (posts.get(answers) or self.find(answers)) if answers else None,
                reactions.get(post.key, {}),
                card_of(visit.peer, post, self.group, self.circle),
                post.hidden_by is not None and not is_asked,
            )
            last = post
            last_day = day

    def _public_root(self, post: PrivatePost, shown: Collection[MsgId]) -> MsgId | None:
        """Return the root if a post answers only public messages. The chat chooses other roots."""
        if any(key in shown for key in post.causes):
            return None
        causes = map(self.visit.peer.log.get, post.causes)
        is_public = all(each and not read_entry(each).is_private for each in causes)
        return post.said.root if is_public else None

    async def resume(self) -> Form:
        """Return the composer that the query asks for, by default with the latest draft."""
        query = self.visit.query
        peer = self.visit.peer
        draft = FormDraft("", "", since=peer.log.received(peer.id))
        edited = await self._find_given(message_in(query.get("edit", "")))
        if edited is not None and edited.may_change(peer.id) and not edited.hidden_by:
            text = await as_typed(peer, edited.said.text, self.readers, is_private=True)
            return Form(replace(draft, text=text), edits=edited.key)
        for saved in [] if "part" in query else await asyncio.to_thread(self._drafts):
            if query.get("draft") in {None, saved.word}:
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
        """Carry out a form of the page, or return the composer to show again."""
        visit = self.visit
        act = self.visit.form.get("act")
        if act == "lines":  # a request for changes, whose stamps are too many for a URL
            return await self.resume()
        if act in {"react", "delete"}:
            try:
                return self._moved(await self._change(act), is_staying=True)
            except ApiError as error:
                return replace(await self.resume(), fault=error)
        edits = visit.form.get("edits")
        form = Form(self._submitted(), edits=edits if is_msg_id(edits) else None, is_submitted=True)
        try:
            written = await attach_files(visit, is_private=True)
            form = replace(form, draft=replace(form.draft, text=written.text))
            if "part" not in visit.query:  # the script keeps a message until it is sent
                self._try_save(form.draft)
            if act == "unanswer":
                return form
            if act == "preview" or (written.has_new and not self._is_item):
                said, _choices = await self._resolve(written.text)
                is_blank = not written.text.strip()
                return replace(
                    form, said=said, is_preview=not is_blank, has_new_files=written.has_new
                )
            return await (self._edit(form) if edits else self._send(form, prepare))
        except ApiError as error:
            self._try_save(form.draft)
            return replace(form, fault=error)

    async def autosave(self) -> Sent:
        """Save the draft, or delete it if it has been sent meanwhile. Raises StoreError."""
        draft = self._submitted()
        self._save(replace(draft, text="") if await self._find_repeated(draft) else draft)
        return Sent(b"", "text/plain")

    async def _send(self, form: Form, prepare: Prepare) -> Moved | Form:
        draft = form.draft
        key = await self._find_repeated(draft)
        if key is None:
            if self._is_item:
                await asyncio.to_thread(check_files_exist, self.visit.peer, draft.text)
            said, choices = await self._resolve(draft.text)
            request = PrivatePostRequest(text=draft.text, quote=draft.answers, mentions={**choices})
            parts = await prepare_parts(prepare, request)
            if said.open_names:
                return replace(form, said=said, is_asked=True)
            key = (await send_together(self.visit.peer, parts))[0].key
        # The message is sent. An error here must not make the user send it again.
        self._try_save(replace(draft, text=""))
        return self._moved(key)

    async def _edit(self, form: Form) -> Moved | Form:
        key = await self._named("edits")
        said, choices = await self._resolve(form.draft.text)
        if said.open_names:
            return replace(form, said=said, is_asked=True)
        await edit_private(self.visit.peer, key, form.draft.text, choices)
        return self._moved(key, is_staying=True)

    async def _change(self, act: str) -> MsgId:
        """Delete a message, or react to it; no ``expression`` withdraws the reaction."""
        peer, key = self.visit.peer, await self._named("message")
        if act == "delete":
            await delete_private(peer, key)
        else:
            await react_privately(peer, key, self.visit.form.get("expression"))
        return key

    async def _named(self, field: str) -> MsgId:
        key = self.visit.form.get(field, "")
        if (post := await asyncio.to_thread(self.find, key)) is None:
            raise ApiError("not-found", N_("This message is not in this chat."))
        return post.key

    async def _resolve(self, text: str) -> tuple[Resolved, Choices]:
        choices = choices_in(self.visit.form)
        return await asyncio.to_thread(self._resolved, text, choices)

    def _resolved(self, text: str, choices: Choices) -> tuple[Resolved, Choices]:
        peer = self.visit.peer
        return resolve_among(peer, text, choices, readers_of_chat(peer, self.readers, self.group))

    def _moved(self, key: MsgId, *, is_staying: bool = False) -> Moved:
        """Lead to a message: on the page of the form, or else on the newest one."""
        before = is_staying and self.visit.query.get("before")
        query = f"?{urlencode({'before': before})}" if before else ""
        return Moved(f"{self.path}{query}#m-{segment_of(key)}")

    def _drafts(self) -> list[FormDraft]:
        found = saved_drafts(self.visit.peer, self._kind)
        return [d for d in found if all(d.place.get(k) == v for k, v in self.place.items())]

    def _submitted(self) -> FormDraft:
        form = self.visit.form
        word = form.get("draft", "")[:FORM_ID_CHARACTERS_MAX]
        since = number_in(form, "since")
        given = None if form.get("act") == "unanswer" else form.get("answers")
        place = {**self.place, "answers": given if is_msg_id(given) else None}
        return FormDraft(word, form.get("text", ""), place, since or 0)

    async def _find_repeated(self, draft: FormDraft) -> MsgId | None:
        """Return the message that this form already published, if its response was lost."""
        if self._is_item or number_in(self.visit.form, "since") is None:
            return None
        return await asyncio.to_thread(self._find_sent, draft)

    def _find_sent(self, draft: FormDraft) -> MsgId | None:
        peer = self.visit.peer
        last = peer.log.received(peer.id)
        rest = draft.text
        for sequence in range(last, max(draft.since, last - DUPLICATE_SEARCH_MAX), -1):
            stored = peer.log.at(peer.id, sequence)
            opened = stored and open_among(peer, stored.key, self.readers, self.group)
            said = opened and parse_post_content(opened.content)
            if not (opened and said):
                continue
            typed = {draft.text, rest}
            choices = choices_in(self.visit.form)
            texts = typed | {self._resolved(each, choices)[0].text for each in typed}
            if any(was_typed_as(peer, peer.id, said.text, each) for each in texts):
                return opened.stored.key
            rest = without_part(rest, said.text) or draft.text
        return None

    def _try_save(self, draft: FormDraft) -> None:
        """Save a draft. If it is too long or the disk is full, the response still has the text."""
        if self._is_item:  # the outbox has it until it is published
            return
        with suppress(StoreError):
            self._save(draft)

    def _save(self, draft: FormDraft) -> None:
        """Save a draft, or delete it if it is blank. It replaces the draft that it continues."""
        drafts = self.visit.peer.private.drafts
        form = self.visit.form
        if draft.word and draft.text.strip():
            value = {**draft.place, "text": draft.text, "since": draft.since}
            drafts.save(f"{self._kind} {draft.word}", value, self.visit.now * 1000)
        else:
            self._drop(draft.word)
        shown = form.get("continues", "")[:FORM_ID_CHARACTERS_MAX]
        saved = drafts.get(f"{self._kind} {shown}") if shown else None
        text = saved.value.get("text") if saved and isinstance(saved.value, dict) else None
        if text is not None and digest_of(text) == form.get("was"):
            self._drop(shown)

    def _drop(self, word: str) -> None:
        self.visit.peer.private.drafts.drop(f"{self._kind} {word}")
