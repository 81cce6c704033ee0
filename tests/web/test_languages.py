"""Every page in every language; in the pseudo-locale no English text bypasses the catalogue.

The same pages use plain words, and offer a paired device nothing that is closed to it.
"""

import re
from collections.abc import Callable, Iterator
from functools import cache
from html.parser import HTMLParser
from typing import Any
from urllib.parse import quote, urlsplit

import msgspec
import pytest
from access import expose
from starlette.routing import compile_path

from lichen.apps.market.paths import expense_path, expenses_path
from lichen.feed.refs import msg_id_from_bytes
from lichen.node.interface.paths import segment_of
from lichen.program.web_app import WEB_APP
from lichen.system import features
from lichen.web.frame import FrameBuilder
from lichen.web.text.templates import ngettext
from lichen.words import LANGUAGES, words_for
from lichen.words.pseudo import pseudolocalize

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
KEPT = re.compile(
    r"Lichen|SQLite|GiB|[kMG]B|Markdown|announce, circles, listen, off"
    r"|https?://\S+|net:\S+|[@%&]\S+|#\S*|lichen \S.*|127\.0\.0\.1\S*"
    r"|(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]*, )?"
    r"(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)[a-z]* \d.*"
    r"|^(?:Sun|Mon|May)$|\{\w+\}"
)
"""Names of programs, addresses, ids, commands, fields that scripts fill in; dates are Babel's."""
NOT_OURS = {"code", "pre", "script", "style", "option", "bdi"}
SAID = {"title", "alt", "placeholder", "aria-label", "data-show", "data-hide", "data-kept",
        "data-lost", "data-fault", "data-large", "data-added", "data-asks"}  # fmt: skip


class Texts(HTMLParser):
    """Collects what a person reads or hears of a page."""

    def __init__(self) -> None:
        super().__init__()
        self.open: list[tuple[str, str]] = []
        self.texts: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = dict(attrs)
        if tag not in {"meta", "link", "input", "img", "br", "use"}:
            self.open.append((tag, f"{attributes.get('class')} {attributes.get('role')}"))
        self.texts += [value for name, value in attributes.items() if name in SAID and value]

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        """Leave what is closed at once alone: it is a piece of an icon."""

    def handle_endtag(self, tag: str) -> None:
        while self.open and self.open.pop()[0] != tag:
            pass

    def handle_data(self, data: str) -> None:
        if not data.strip():
            return
        is_ours = all(
            tag not in NOT_OURS and not {"voice", "id", "facts"} & set(kind.split())
            for tag, kind in self.open
        )
        if is_ours:
            self.texts.append(data.strip())


def english_in(html: str) -> Iterator[str]:
    """Yield texts in which a word stands in plain letters."""
    parser = Texts()
    parser.feed(html)
    for text in parser.texts:
        if re.search(r"[A-Za-z]{2}", KEPT.sub("", text)):
            yield text


async def furnish(site: Any, writer: Any) -> list[str]:
    """Fill a peer with a bit of everything, and return the paths of its pages.

    People write no letters that English has.
    """
    anna = writer(1)
    bert = writer(2)
    carl = writer(3)
    missing = msg_id_from_bytes(b"\x11" * 32)
    anna.write(type="about", about=anna.id, name="Ж1", description="Ж2")
    bert.write(type="about", about=bert.id, name="Ж1")
    anna.write(type="contact", contact=site.own, following=True)
    anna.write(type="contact", contact=bert.id, blocking=True)
    anna.write(type="contact", contact=carl.id, following=True)
    bert.write(type="about", about=anna.id, name="Ж3")
    root = anna.write(type="post", text="Ж2", channel="ʒ")
    reply = bert.write(type="post", text="Ж2", root=root, branch=[root, missing])
    side = carl.write(type="post", text="Ж3", root=reply, fork=root, branch=reply)
    carl.write(type="vote", vote={"link": root, "value": 1, "expression": "Ж"})
    strange = carl.write(type="ʒʒʒ", root=root)
    sealed = carl.write("AAAA" * 40 + ".box")
    careful = anna.write(type="post", text="Ж2", contentWarning="Ж3")
    empty = anna.write(type="post", text="")
    lost = anna.write(type="post", text="Ж2", root=missing, branch=missing)
    for _ in range(4):
        carl.write(type="post", text="Ж3", root=root, branch=reply)
    offer = anna.write(type="market/offer", side="have", way="lend", title="Ж9", expires=4e12)
    listing = anna.write(type="mirror", feeds={bert.id: 0, carl.id: 1, writer(9).id: 0})
    circles = await found_circle(site, anna, carl)
    await site.receive(anna, bert, carl)
    await site.call("mirror.add", {"ids": [anna.id], "list": True})
    await site.call("social.follow", {"id": anna.id})
    await site.call("social.follow", {"id": carl.id})
    await site.call("social.block", {"id": bert.id})
    await site.call("social.setName", {"id": carl.id, "name": "Ж2"})
    await site.call("social.post", {"text": "Ж1"})
    site.service.store.local.drafts.save("new", "Ж1 [Ж2](" + anna.id + ")", 1.7e12)
    own = (await site.call("social.post", {"text": "Ж4"}))["message"]["key"]
    await site.call("social.edit", {"id": own, "text": "Ж5"})
    await site.call("tags.set", {"id": own, "tag": "Ж6"})
    await site.call("bookmarks.set", {"id": own})
    article = (await site.call("articles.publish", {"title": "Ж7", "text": "Ж8"}))["id"]
    need = (await site.call("market.add", {"side": "need", "title": "Ж9", "days": 1}))["id"]
    threads = [root, reply, side, strange, sealed, careful, empty, lost, missing]
    people = [site.own, anna.id, bert.id, carl.id, writer(9).id]
    return [
        "/", "/?before=3", "/welcome", "/write", "/network", "/settings", "/settings/quit",
        "/status", "/search", "/search?q=zz", "/search?q=" + quote(anna.id[:6]), "/nowhere",
        "/people/x", "/blob/x", "/thread/x", f"/channel/{quote('ʒ')}", "/channel/zz", "/channel/.",
        "/people?name=zz", "/people?before=1", "/?before=1", "/channel/zz?before=1",
        "/search?q=%3F", "/gatherings", "/gatherings/new", "/gatherings/calendar",
        *(f"/market{page}" for page in ("", "/add", "/mine", "/accounts", "/accounts/new")),
        *(f"/market/{page}/{segment_of(offer)}" for page in ("offers", "deals/new")),
        *(f"/market/{page}/{segment_of(need)}" for page in ("offers", "things")),
        "/mirror?saved", f"/mirror/{segment_of(anna.id)}", f"/thread/{segment_of(listing)}",
        *(f"/settings/{page}" for page in ("appearance", "language", "privacy", "storage")),
        "/settings/public-network", "/settings/writing", "/write/held/x",
        *(f"/people?kind={kind}" for kind in ("follows", "followers", "nearby", "blocked")),
        *(f"/people/{segment_of(feed)}" for feed in people),
        "/channels", "/moderation", "/?show=nearby", "/?show=channels", "/?hidden",
        *(f"/moderation/{segment_of(anna.id)}{end}" for end in ("", "/list", "/remove")),
        "/storage", *circles, *await enter_bills(site),
        *(f"/people/{segment_of(feed)}/edit" for feed in people),
        *(f"/thread/{segment_of(key)}" for key in threads),
        *(f"/message/{segment_of(own)}{page}" for page in ("", "/edit", "/delete", "/history")),
        "/bookmarks", "/tags", "/articles", "/articles/write", f"/articles/{segment_of(article)}",
        *(f"/thread/{segment_of(key)}?hidden&side&after=1" for key in threads),
        *(f"/message/{segment_of(key)}" for key in threads),
    ]  # fmt: skip


async def found_circle(site: Any, member: Any, applicant: Any) -> list[str]:
    """Found a circle with a question of each kind and a result, and return their paths."""
    circle = (await site.call("circles.create", {"name": "Ж1"}))["id"]
    await site.call(
        "publish", {"type": "circle", "circle": circle, "after": circle, "add": [member.id]}
    )
    for person in (member, applicant):
        person.write(type="circle-member", circle=circle, joined=True)
    options = {"choice": ["Ж2", "Ж3"], "date": ["2099-05-17", "2099-05-18"], "pledge": ["2", "3"]}
    options |= {"sign-up": ["Ж2 = 2"], "task": [], "proposal": []}
    paths = ["/circles", "/circles/new", "/questions", "/questions/new"]
    for kind, listed in options.items():
        question = {"kind": kind, "title": "Ж4", "options": listed, "circle": circle}
        key = (await site.call("polls.ask", question))["id"]
        await site.call("polls.answer", {"id": key, "choices": [0]})
        paths += [f"/questions/{segment_of(key)}", f"/questions/new?kind={kind}"]
        if kind == "choice":
            await site.call("polls.close", {"id": key, "anyway": True})
    pages = ("", "/minutes", "/settings", "/invite", f"/members/{segment_of(member.id)}")
    paths += [f"/circles/{segment_of(circle)}{page}" for page in pages]
    return [*paths, f"/questions/{segment_of(key)}/close"]


async def enter_bills(site: Any) -> list[str]:
    """Found a private circle with an edited and a deleted bill, and return their paths."""
    circle = (await site.call("circles.create", {"name": "Ж5", "private": True}))["id"]
    paths = [expenses_path(circle) + page for page in ("", "/add", "/settle", "/pay")]
    for amount, method, change in (("5 EUR", "edit", {"note": "Ж7"}), ("6 EUR", "remove", {})):
        request = {"circle": circle, "amount": amount, "note": "Ж6"}
        bill = (await site.call("market.expenses.create", request))["key"]
        await site.call(f"market.expenses.{method}", {"bill": bill, **change})
        paths.append(expense_path(bill))
    return paths


FAULTY_FORMS = (
    ("/write", {"text": " ", "act": "publish"}),
    ("/write", {"text": "Ж" * 9000, "act": "publish"}),
    ("/write", {"text": "Ж", "act": "preview"}),
    ("/write", {"text": "Ж", "channel": "#", "act": "publish"}),
    ("/welcome/name", {"name": "\u202e"}),
    ("/network/connect", {"address": "ʒ"}),
    ("/network/disconnect", {"peer": "ʒ"}),
    ("/network/forget", {"address": "ʒ"}),
    ("/network/lan", {"lan": "ʒ"}),
    ("/settings", {"hops": "ʒ"}),
    ("/circles/new", {"act": "create", "name": " "}),
    ("/questions/new", {"act": "ask", "kind": "date", "title": "Ж", "options": "ʒ"}),
    ("/mirror", {"act": "add", "who": "ʒ"}),
)


# Arabic differs most; tests/words proves that all catalogues have the same placeholders.
@pytest.mark.parametrize("language", ["ar", "pseudo"])
def test_every_page_in_every_language(language: str, visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        paths = await furnish(site, writer)
        site.service.store.local.set_setting("language", language)
        answers = [await site.get(path) for path in paths]
        answers += [await site.post(path, fields) for path, fields in FAULTY_FORMS]
        for answer in answers:
            assert answer.status_code in {200, 303, 400, 404, 502}, (answer.url, answer.text)
            if language == "pseudo":
                ours = answer.text.replace(str(site.service.home.directory), "")
                assert list(english_in(ours)) == [], answer.url
        site.browser.cookies.clear()
        for path in ("/", "/enter/x", "/nowhere"):
            closed = await site.get(path)
            assert closed.status_code in {401, 403}
            if language == "pseudo":
                assert list(english_in(closed.text)) == []

    visit(scene)


JARGON = re.compile(
    r"\b(peer|feed|pub|alias(?:es)?|token|mirror\w*|hop|blob|replicat\w+|room)s?\b", re.IGNORECASE
)
EXPLAINED = {"room": r"[Aa] room(?: is|:|,) a server", "pub": r"pubs?(?: is|:|,) [^.]*server"}
"""The terms that a page may use, and the words with which it must then explain them."""


def jargon_in(html: str) -> list[str]:
    """Return the texts of a page that use a term of the protocol without explaining it."""
    parser = Texts()
    parser.feed(html)
    whole = " ".join(parser.texts)
    known = {term for term, pattern in EXPLAINED.items() if re.search(pattern, whole)}
    return [
        text
        for text in parser.texts
        if {term.lower() for term in JARGON.findall(KEPT.sub("", text))} - known
    ]


async def more_pages(site: Any) -> list[str]:
    """Create a repository, and return its pages with others that have texts in English only."""
    of_git = []
    if features.HOSTS_GIT:
        repo = segment_of((await site.call("git.create", {"name": "Ж1"}))["id"])
        of_git = [f"/git/{repo}{page}" for page in ("", "/people", "/issues")]
    return [
        "/git", "/git?kept=1", *of_git,
        "/guide", "/publishing", "/activity", "/private", "/groups", "/status?log",
        "/network/invite", "/network/connect", "/settings/data",
        f"/subscribe/people/{segment_of(site.own)}",
    ]  # fmt: skip


def test_pages_use_plain_words(visit: Visit, writer: Any) -> None:
    assert jargon_in("<p>Save room</p><img alt='2 Peers'>") == ["Save room", "2 Peers"]
    assert jargon_in("<h1>Rooms</h1><p>A room is a server</p><code>feed</code>") == []

    async def scene(site: Any) -> None:
        jargon = {}
        for path in [*await furnish(site, writer), *await more_pages(site)]:
            page = (await site.get(path)).text.replace(str(site.service.home.directory), "")
            jargon |= dict.fromkeys(jargon_in(page), path)
        assert jargon == {}

    visit(scene)


def test_a_device_is_offered_nothing_that_is_closed_to_it(
    visit: Visit, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    on_computer = FrameBuilder.visit

    def on_device(*args: Any, **more: Any) -> Any:
        return msgspec.structs.replace(on_computer(*args, **more), device="Phone")

    async def scene(site: Any) -> None:
        paths = [*await furnish(site, writer), *await more_pages(site)]
        pages = [page for app in (WEB_APP, *site.service.apps) for page in app.pages]
        routes = [(page, compile_path(page.path)[0]) for page in pages]

        @cache
        def is_closed(method: str, url: str) -> bool:
            path = urlsplit(url).path
            fitting = (page for page, pattern in routes if pattern.match(path))
            return not next((page.is_everyday for page in fitting if page.method == method), True)

        monkeypatch.setattr(FrameBuilder, "visit", on_device)
        expose(site.service.home.secret)  # a finding whose remedy names the file
        leaks = {}
        for path in (path for path in paths if not is_closed("GET", path)):
            page = (await site.get(path)).text
            offered = [("GET", url) for url in re.findall(' href="(/[^"]*)', page)]
            offered += [("POST", url) for url in re.findall('"post" action="([^"]*)', page)]
            leaks |= {target: path for target in offered if is_closed(*target)}
            secrets = (str(site.service.home.directory), "token=", "://git")
            leaks |= {("shown", secret): path for secret in secrets if secret in page}
        assert leaks == {}

    visit(scene)


@pytest.mark.parametrize(("language", "shown"), [("en", "20,008"), ("de", "20.008")])
def test_numbers_have_the_marks_of_the_language(
    language: str, shown: str, visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    counted = ngettext(words_for(language), "%(num)s b", "%(num)s <b>%(name)s", 20_008, name="<i>")
    assert counted == f"{shown} <b>&lt;i&gt;"

    async def scene(site: Any) -> None:
        monkeypatch.setattr(type(site.service.store.log), "count", lambda _log: 20_008)
        page = (await site.get("/status", {"accept-language": language})).text
        assert page.count(shown) == 2
        assert "20008" not in page

    visit(scene)


def test_english_is_found_out() -> None:
    assert list(english_in("<p>plain</p><img alt='words'>")) == ["plain", "words"]
    assert list(english_in(f"<p>{pseudolocalize('plain')}</p><code>lichen open</code>")) == []
    assert list(english_in("<p title='plain'>7</p><b>Lichen</b>")) == ["plain"]


def test_empty_pages_in_every_language(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        await site.post("/welcome", {})
        for language in LANGUAGES:
            site.service.store.local.set_setting("language", language)
            paths = ("/", "/welcome", "/guide", "/people", "/network", "/write", "/search")
            for path in (*paths, "/status"):
                answer = await site.get(path)
                assert answer.status_code == 200, path
                if language == "pseudo":
                    ours = answer.text.replace(str(site.service.home.directory), "")
                    assert list(english_in(ours)) == [], path

    visit(scene)
