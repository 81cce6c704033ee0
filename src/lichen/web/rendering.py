"""Render pages with Jinja2: always escaped, with one environment per language.

An app's templates are in its own folder and are named ``APP/FILE``. The web app's own are
``web/FILE``, and those of a *feature* (a part of the peer itself, such as invites)
``web/FEATURE/FILE``. ``application.py`` calls ``Renderer.render`` in a thread, with a page's data
and a ``Frame``, which ``frame.py`` builds.

A *host* runs the peers of many members in one process. Compiled templates take megabytes, so these
peers share the environments. An environment must therefore hold nothing of one peer: that is passed
with each page, and the functions below read it from Jinja's ``context``.

A *face* is the name and picture that the reader sees for a person; a page passes them as ``faces``.
The *voice* filters render what people have written, as sanitised Markdown.
"""

import re
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from copy import copy
from functools import cache, partial
from pathlib import Path
from types import CodeType
from typing import Self

import jinja2
import msgspec
from jinja2.bccache import Bucket
from jinja2.runtime import Context
from markupsafe import Markup

from lichen import features
from lichen.appkit.dated_text import with_readable_dates
from lichen.apps.installed import folder_of
from lichen.feed.canonical import JsonValue, encode_string
from lichen.feed.member_profiles import PLACE_CHARACTERS_MAX
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.feed.revisions import original_of
from lichen.node.attachments.files import undescribed
from lichen.node.interface.app import App
from lichen.node.interface.page import OWN_PAGES, Shown
from lichen.node.interface.paths import segment_of
from lichen.node.interface.peer import Peer
from lichen.node.runtime.home import Hosted
from lichen.people.faces import Face
from lichen.people.namesakes import distinct_name, leave_label, place_label, short_id
from lichen.sdk.entries import read_entry
from lichen.store.log import Stored
from lichen.system import features as system_features
from lichen.text.direction import direction_of
from lichen.text.lines import clean_line
from lichen.web.assets import Assets
from lichen.web.cards import CardCache
from lichen.web.files import PageFiles, as_preview, file_path, located_in, preview_path, show_files
from lichen.web.forms import draw_once
from lichen.web.kinds import Kinds
from lichen.web.map import label_of
from lichen.web.navigation import Tab, letters_of
from lichen.web.notices.rules import Arrangement
from lichen.web.old_keys import OldReader
from lichen.web.text.chat import for_reader, with_namesakes_told_apart, within_circle
from lichen.web.text.circle_links import show_circles
from lichen.web.text.contact_links import contact_links, ordered_numbers
from lichen.web.text.markdown import PATHS, RenderCache, folded_at, render, render_long
from lichen.web.text.templates import Environment, translators
from lichen.words import LANGUAGES, Words
from lichen.words.isolates import has_right_to_left
from lichen.words.languages import PSEUDO

_find_templates = re.compile(r'"([\w/]+\.html)"').findall
"""Returns the names of templates that a template's source has in quotes."""
# The caches of a hosted member hold about two pages, since a host has many members.
MEMBER_CARDS_MAX = 30
MEMBER_TEXTS_MAX = 200
MEMBER_CHARACTERS_MAX = 100_000


class Frame(msgspec.Struct, frozen=True):
    """The data for the layout around every page."""

    words: Words
    own: FeedId
    """The id of the owner, whose key the peer holds."""
    own_face: Face
    path: str
    """The page's path and query. Empty for a client that may not be signed in."""
    places: Sequence[Tab]
    """The entries of the menu."""
    now: float
    theme: str
    contrast: str
    text_size: str
    state: Mapping[str, JsonValue]
    """The connection status, and flags that ``FrameBuilder.frame`` explains.

    ``is_private`` among them means that the setting "Public network" is off.
    """
    is_checked: Callable[[Stored], bool]
    """Returns whether a message's signature has been verified."""
    copies: Callable[[int], str]
    """Returns a text on how many peers have the owner's message with a sequence."""
    folding: Callable[..., JsonValue]
    """Returns the indexing progress of the named views or of all, or None if it is complete."""
    waiting: JsonValue
    """A text on what publishing is waiting for, or None."""
    files: PageFiles
    """Gives access to the files that texts link."""
    has_shortcuts: bool = True
    message_parts: Callable[[Stored], Sequence[Shown]] = lambda _stored: ()
    """Returns what apps add to the page of a message."""
    find_message: Callable[[MsgId], Stored | None] = lambda _key: None
    """Returns a message of the log, so that a card can name what it links to."""
    device: str = ""
    """The name of the paired device that gets the page, or empty."""
    delivery: Callable[[Stored], JsonValue] = lambda _stored: None
    """Returns how far one of the owner's messages has come, or None if it has no state."""
    route_warning: Callable[..., JsonValue] = lambda *_readers: None
    """Returns the warning about those readers to whom no route is known, or None."""
    hosted: Hosted | None = None
    """The terms of the peer, if it is a hosted member's."""
    old_readers: Callable[[Iterable[str | None]], Sequence[OldReader]] = lambda _refs: ()
    """Returns the old keys among feeds, and among the readers of groups and private messages."""
    notices: Arrangement = Arrangement()
    """The banner above the page, and Home's line of other notices."""


class _Compiled(jinja2.BytecodeCache):
    """A bytecode cache shared by all languages, so that a template is compiled once."""

    def __init__(self) -> None:
        self._code: dict[tuple[str, str], CodeType | None] = {}

    def load_bytecode(self, bucket: Bucket) -> None:
        bucket.code = self._code.get((bucket.key, bucket.checksum))

    def dump_bytecode(self, bucket: Bucket) -> None:
        self._code[bucket.key, bucket.checksum] = bucket.code


_COMPILED = _Compiled()


def _loader_of(folders: Mapping[str, Path]) -> jinja2.BaseLoader:
    """Return the loader for the templates of the apps with these folders, and of all features."""
    feature_loader = _by_prefix({name: features.FOLDER / name for name in features.NAMES})
    return jinja2.ChoiceLoader(
        [_by_prefix(folders), jinja2.PrefixLoader({OWN_PAGES: feature_loader})]
    )


def _by_prefix(folders: Mapping[str, Path]) -> jinja2.BaseLoader:
    return jinja2.PrefixLoader(
        {name: jinja2.FileSystemLoader(folder / "templates") for name, folder in folders.items()}
    )


class _Texts:
    """One peer's caches of rendered Markdown: for posts, chat messages and pieces of long texts.

    ``limits`` are those of ``RenderCache``. Templates carry it as ``kept_texts``.
    """

    def __init__(self, *limits: int) -> None:
        self.posts = RenderCache(render_post, *limits)
        self.chats = RenderCache(partial(render, links=PATHS, is_chat=True), *limits)
        self.pieces = RenderCache(partial(render, links=PATHS, is_piece=True), *limits)


class Renderer:
    """Renders templates to HTML. Thread-safe.

    ``peer_for`` returns the peer for an app's name, with which an app reads the state of its
    messages.
    """

    def __init__(self, apps: Sequence[App], peer_for: Callable[[str], Peer] | None = None) -> None:
        folders = {app.name: folder_of(app.package) for app in apps}
        self._loader = _loader_of(folders)
        self.assets = Assets({name: folder / "static" for name, folder in folders.items()})
        self._kinds = Kinds(apps, peer_for)
        self._environment = cache(self._make_environment)
        self._apps = apps
        self._texts = _Texts()
        self._cards = CardCache(self._kinds, _voice)

    def for_peer(self, peer_for: Callable[[str], Peer]) -> Self:
        """Return a hosted member's renderer: the same templates and assets, and small caches.

        No cache is shared, since what is rendered belongs to one reader.
        """
        other = copy(self)
        other._kinds = Kinds(self._apps, peer_for)
        other._texts = _Texts(MEMBER_TEXTS_MAX, MEMBER_CHARACTERS_MAX)
        other._cards = CardCache(other._kinds, _voice, MEMBER_CARDS_MAX)
        return other

    def render(self, template: str, data: Mapping[str, object], frame: Frame) -> str:
        """Return the HTML of a page."""
        compiled = self._environment(frame.words).get_template(template)
        of_this_peer = {
            "kinds": self._kinds,
            "kept_card": self._cards.show,
            "kept_texts": self._texts,
        }
        defaults = {"faces": {}, "hosted": frame.hosted, **of_this_peer}
        return compiled.render({**defaults, **data, "frame": frame, "now": frame.now})

    def prepare(self, templates: Sequence[str], words: Words) -> None:
        """Compile templates, and those that they name, before a page waits for them. Blocks."""
        environment = self._environment(words)
        names = list(templates)
        for template in names:  # the list grows during the loop
            # A quoted name need not be that of a template.
            with suppress(jinja2.TemplateNotFound):
                environment.get_template(template)
                referenced = _find_templates(self._loader.get_source(environment, template)[0])
                names += set(referenced).difference(names)

    def render_bare(self, template: str, data: Mapping[str, object], words: Words) -> str:
        """Return the HTML of a page that belongs to no peer, and so has no frame."""
        compiled = self._environment(words).get_template(template)
        return compiled.render({**data, "frame": None, "hosted": None})

    def _make_environment(self, words: Words) -> jinja2.Environment:
        environment = Environment(
            loader=self._loader,
            autoescape=True,
            undefined=jinja2.StrictUndefined,
            trim_blocks=True,
            lstrip_blocks=True,
            auto_reload=False,
            bytecode_cache=_COMPILED,
            extensions=["jinja2.ext.i18n"],
        )
        environment.policies["ext.i18n.trimmed"] = True
        environment.install_gettext_callables(  # type: ignore[attr-defined]
            words.gettext, words.ngettext, newstyle=True, pgettext=words.pgettext
        )
        environment.globals |= {
            **translators(words),
            "words": words,
            "languages": offered_languages(words),
            "letters_of": letters_of,
            "folded_at": folded_at,
            "icon": self.assets.icon,
            "face": face,
            "face_path": face_path,
            "name": name,
            "bare_name": bare_name,
            "static": self.assets.path,
            "styles": self.assets.styles,
            "kinds": Kinds(self._apps),  # for macros that are imported without context
            "read_entry": read_entry,
            "original_of": original_of,
            "once": draw_once,
            "undescribed": undescribed,
            "located_in": located_in,
            "file_path": file_path,
            "preview_path": preview_path,
            "is_in_termux": system_features.RUNS_IN_TERMUX,
        }
        environment.tests["message_id"] = is_msg_id
        environment.filters |= {
            # For untrusted text inside a sentence or a title.
            "line": clean_line,
            "contact_links": contact_links,
            "ordered_numbers": ordered_numbers,
            "dated": lambda text: with_readable_dates(text, words),
            "segment": segment_of,
            "short_id": lambda ref: words.isolate(short_id(ref)),
            "place": lambda text: place_label(clean_line(text, PLACE_CHARACTERS_MAX), words),
            "leave": lambda left_ms: leave_label(left_ms, words),
            "label": label_of,
            "voice": _voice,
            "chat_voice": _chat_voice,
            "direction": direction_of,
            "long_voice": _long_voice,
            "voice_preview": voice_preview,
            "json_units": json_units,
        }
        return environment


@jinja2.pass_context
def _voice(context: Context, text: str, key: MsgId) -> Markup:
    """Render a post's Markdown, sanitised and cached, with the current state of its files."""
    return _with_files(context, context["kept_texts"].posts.html(key, text), key)


@jinja2.pass_context
def _chat_voice(context: Context, text: str, key: MsgId | None = None) -> Markup:
    """Render a chat message; without a key, one that is not sent yet.

    The HTML is cached, and then adapted to the reader. While the public network is off, it has no
    links to channels, and mentions lead to the profiles in the chat's circle.
    """
    frame: Frame = context["frame"]
    markup = context["kept_texts"].chats.html(key or "", text)
    markup = with_namesakes_told_apart(markup, partial(_namesake_addition, context))
    markup = for_reader(markup, frame.own, has_channels=not frame.state.get("is_private"))
    if frame.state.get("is_private") and (circle := context.get("circle")):
        markup = within_circle(markup, circle.id)
    return _with_files(context, markup, key)


@jinja2.pass_context
def _long_voice(context: Context, text: str, key: MsgId | None = None) -> Markup:
    """Render a public text of any length; without a key, one that is not published yet."""
    return _with_files(
        context, render_long(text, partial(context["kept_texts"].pieces.html, key or "")), key
    )


@jinja2.pass_context
def voice_preview(context: Context, text: str) -> Markup:
    """Render a text that is not published yet."""
    return _with_files(context, render_post(text), None)


def _with_files(context: Context, markup: str, key: MsgId | None) -> Markup:
    """Finish sanitised HTML with what can change: its files, and its links to circles.

    ``key`` is the message's id. A page sets ``fetches_no_files`` so that missing files are not
    requested from other peers.
    """
    frame: Frame = context["frame"]
    fetches = not context.get("fetches_no_files")
    html = show_files(markup, key, frame.files, frame.words, fetches=fetches)
    html = show_circles(html, frame.find_message)
    return Markup(html)  # noqa: S704 (made safe by the markdown module)


def render_post(text: str) -> str:
    """Return the HTML of a Markdown text whose references lead to this peer's pages."""
    return render(text, PATHS)


def offered_languages(words: Words) -> dict[str, str]:
    """Return the names of the selectable languages, by code.

    The pseudo-locale, which is for testing translations, appears only in Python's dev mode or if it
    is in use.
    """
    is_developer = sys.flags.dev_mode or words.language == PSEUDO
    return {
        code: language_name
        for code, language_name in LANGUAGES.items()
        if code != PSEUDO or is_developer
    }


def json_units(text: str) -> int:
    """Return the size of a text in a message: the UTF-16 code units of its JSON string.

    The size of a message is limited in that unit. The two quotes are not counted.
    """
    return len(encode_string(text).encode("utf-16-le", "surrogatepass")) // 2 - 2


@jinja2.pass_context
def face(context: Context, feed: FeedId, size: str = "", *, is_bare: bool = False) -> Markup:
    """Return a feed's picture or generated avatar. It is decorative, since a name labels it.

    ``size`` is a CSS class. With ``is_bare``, the surrounding element sets the size instead.
    """
    classes = "" if is_bare else f"ava {size}".strip()
    path = face_path(context, feed, is_large=size == "xl").replace("&", "&amp;")
    # Nothing here is untrusted: the size comes from a template, and the path is URL-encoded.
    return Markup(f'<img class="{classes}" src="{path}" alt="" loading="lazy">')  # noqa: S704


@jinja2.pass_context
def face_path(context: Context, feed: FeedId, *, is_large: bool = False) -> str:
    """Return the path of a feed's picture or generated avatar."""
    known_face = _face_of(context, feed)
    if known_face is not None and known_face.image is not None:
        path = as_preview(PATHS.blob(known_face.image, known_face.image_key), is_face=not is_large)
        if not known_face.image_key:
            return path
        # An encrypted photo, from a private circle, is used only once it is here and is a picture.
        file = context["frame"].files.find(known_face.image, known_face.image_key)
        if file is not None and file.type.startswith("image/"):
            return path
    # A key that a circle has replaced gets the avatar of the new key.
    newest = known_face.replaced_by if known_face else None
    return f"/face/{segment_of(newest or feed)}.svg"


@jinja2.pass_context
def name(context: Context, feed: FeedId) -> str:
    """Return a feed's display name, with what tells it from a fellow member's if that is needed.

    A name that runs against the page's direction is isolated, so that it keeps its place in a list
    or beside a number.
    """
    words: Words = context["frame"].words
    text = distinct_name(feed, _face_of(context, feed), words)
    # The others stay bare: a list of only isolated names would always run from left to right.
    is_right_to_left = not text.isascii() and has_right_to_left(text)
    return text if is_right_to_left == (words.direction == "rtl") else words.isolate(text)


@jinja2.pass_context
def bare_name(context: Context, feed: FeedId) -> str:
    """Return a feed's display name, or its short id if it has none."""
    known_face = _face_of(context, feed)
    return short_id(feed) if known_face is None or known_face.name is None else known_face.name


def _namesake_addition(context: Context, feed: FeedId) -> str:
    """Return what follows a name to tell it from a fellow member's; empty if nothing has to."""
    known_face = _face_of(context, feed)
    if known_face is None or known_face.name is None:
        return ""
    return distinct_name(feed, known_face, context["frame"].words).removeprefix(known_face.name)


def _face_of(context: Context, feed: FeedId) -> Face | None:
    """Return a feed's face from the page's ``faces``, or None. The owner's is always known."""
    frame: Frame = context["frame"]
    page_face: Face | None = context["faces"].get(feed)
    return frame.own_face if page_face is None and feed == frame.own else page_face
