"""Whatever strangers write, the browser runs none of it and makes no external request.

The payloads are those of ``tests/web``, in every field that a page shows, signed by strangers and
by the owner. Each page is opened in the browser, where ``Window`` detects scripts, dialogs, policy
violations and external requests. Cases that need a page per payload are mostly parsed as documents
there, which is quicker and sees the same elements.
"""

import re
from collections.abc import Iterator
from itertools import cycle
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest
from playwright.sync_api import Browser, Page
from sizes import sliced
from village import Person, bring

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, Window

pytestmark = pytest.mark.slow


ALL_PAYLOADS = [
    re.sub(r"\\u\{([0-9A-F]+)\}", lambda code: chr(int(code.group(1), 16)), line)
    for line in (Path(__file__).parent.parent / "web" / "xss_payloads.txt")
    .read_text("utf-8")
    .splitlines()
]
PAYLOADS = sliced(ALL_PAYLOADS, 3)
"""``tests/web`` renders every payload at both sizes."""
TEXTS = [payload.encode("utf-8", "replace").decode().replace("\0", "") for payload in PAYLOADS]
"""The payloads as a person can type them."""
OWN_PAGE_EVERY = 8
"""Lists show every payload. Pages that show a single one are sampled at this interval."""
OPENED_EVERY = 20
PACKED = 6
POST_CHARACTERS_MAX = 5000
FAULTS_IN = r"""
const faultsIn = (page) => {
  const found = [];
  for (const element of page.querySelectorAll("*")) {
    const tag = element.localName;
    if (["iframe", "object", "embed", "base", "style", "applet", "frame"].includes(tag))
      found.push(`<${tag}>`);
    if (tag === "script" && !element.getAttribute("src")?.startsWith("/static/"))
      found.push(element.outerHTML);
    if (tag === "meta" && element.httpEquiv) found.push(element.outerHTML);
    for (const { name, value } of element.attributes) {
      if (name.startsWith("on") || name === "style" || name === "srcdoc")
        found.push(`${tag} ${name}=${value}`);
      if (["href", "src", "action", "formaction", "xlink:href", "poster"].includes(name)) {
        const url = URL.canParse(value, location.href) ? new URL(value, location.href) : {};
        const isLink = tag === "a" && ["http:", "https:", "mailto:", "tel:"].includes(url.protocol);
        if (url.origin !== location.origin && !isLink) found.push(`${tag} ${name}=${value}`);
      }
    }
  }
  return found;
};
"""
CHECK_PAGE = f"() => {{ {FAULTS_IN} return faultsIn(document); }}"
CHECK_PATHS = f"""async (paths) => {{
  {FAULTS_IN}
  const read = async (path) => {{
    const response = await fetch(path);
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    const isOurs = page.querySelector("main#page") !== null;
    return [...faultsIn(page), ...(isOurs ? [] : ["not a page"])]
      .map((each) => `${{path}}: ${{each}}`);
  }};
  const found = [];
  for (let start = 0; start < paths.length; start += 12)
    found.push(...(await Promise.all(paths.slice(start, start + 12).map(read))).flat());
  return found;
}}"""


class Scene:
    """A window at a peer that holds every payload in every field."""

    def __init__(self, window: Window, author: Person, root: str, raw: list[str]) -> None:
        self.window = window
        self.author = author
        self.root = root
        self.raw = raw

    @property
    def page(self) -> Page:
        return self.window.page

    def open(self, path: str) -> None:
        """Open a page and check it."""
        self.window.go(path)
        assert self.page.evaluate(CHECK_PAGE) == []

    def open_all(self, path: str) -> int:
        """Open a page and those that follow it; return how many."""
        opened: list[str] = []
        while path not in opened:
            self.open(path)
            opened.append(path)
            more = self.page.locator("[rel=next], .fold a[href*='after=']").last
            path = more.get_attribute("href") or path if more.count() else path
        return len(opened)

    def wait_for_faults(self, fragment: str, count: int) -> None:
        """Wait until the browser has reported this many problems containing these words."""
        while sum(fragment in fault for fault in self.window.faults) < count:
            self.page.wait_for_event("console")

    def read(self, paths: list[str]) -> None:
        """Read pages as documents, and open some of them."""
        assert self.page.evaluate(CHECK_PATHS, paths) == []
        for path in paths[::OPENED_EVERY]:
            self.open(path)


def packs(texts: list[str], count: int) -> list[list[str]]:
    """Split texts into batches."""
    return [texts[start : start + count] for start in range(0, len(texts), count)]


def sign_payloads(author: Person) -> tuple[str, list[str]]:
    """Sign a thread with every payload in every field; return its root and what to view raw."""
    root = author.post(1000, "\n\n".join(PAYLOADS[:60])[:POST_CHARACTERS_MAX])
    for payload in PAYLOADS:
        author.post(
            900,
            f"{payload}\n\n[x]({payload}) ![x]({payload})",
            root=root,
            branch=root,
            channel=payload,
            contentWarning=payload,
            mentions=[{"link": author.id, "name": payload}],
        )
        members: dict[str, Any] = {"title": payload, "link": payload}
        author.say(type=f"x{payload[:40]}", root=root, branch=root, **members)
        author.say(type="contact", contact=payload, following=payload, **members)
        author.say(type="vote", vote={"link": root, "value": 1, "expression": payload[:30]})
        author.say(type="about", about=author.id, description=payload, image=payload)
    raw = [
        author.say(type="packed", members=dict(zip(packed, packed, strict=True)))
        for packed in packs(PAYLOADS, PACKED * PACKED)
    ]
    return root, raw


@pytest.fixture(scope="module")
def scene(
    browser: Browser, make_web_peer: MakeWebPeer, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Scene]:
    peer = make_web_peer()
    author = Person(60)
    root, raw = sign_payloads(author)
    people = [Person(number + 100, payload) for number, payload in enumerate(PAYLOADS)]
    for person, payload in zip(people, reversed(PAYLOADS), strict=True):
        person.say(type="about", about=author.id, name=payload)
        person.say(type="about", about=person.id, description=payload)
    bring(peer, tmp_path_factory.mktemp("payloads") / "all.jsonl", author, *people)
    peer.publish_many(
        [
            *({"type": "contact", "contact": p.id, "following": True} for p in (author, *people)),
            *({"type": "post", "text": text, "channel": text} for text in PAYLOADS[:40]),
            {"type": "about", "about": peer.feed, "name": PAYLOADS[0]},
            {
                "type": "about",
                "about": peer.feed,
                "description": "\n\n".join(ALL_PAYLOADS[200:280]),
            },
        ]
    )
    window = Window(browser, peer).come_in()
    yield Scene(window, author, root, raw)
    window.close()


def test_posts_of_a_thread(scene: Scene) -> None:
    path = f"/thread/{segment_of(scene.root)}?after=0"
    assert scene.open_all(path) >= len(PAYLOADS) * 2 // 100
    assert scene.page.get_by_text("which cannot be displayed yet").count() > 10


def test_home_and_its_cards(scene: Scene) -> None:
    assert scene.open_all("/") > 1
    scene.open("/channel/x")


def test_names_of_people(scene: Scene) -> None:
    assert scene.open_all("/people") > 1
    scene.open("/welcome")
    scene.open(f"/people/{segment_of(scene.author.id)}")
    scene.open(f"/people/{segment_of(scene.window.peer.feed)}")
    people = [segment_of(Person(number + 100).id) for number in range(len(PAYLOADS))]
    scene.read([f"/people/{feed}" for feed in sliced(people, OWN_PAGE_EVERY)])
    scene.read([f"/people/{feed}/edit" for feed in people[::10]])


def test_raw_messages(scene: Scene) -> None:
    scene.open(f"/message/{segment_of(scene.root)}?reactions")
    for key in scene.raw:
        scene.open(f"/message/{segment_of(key)}")
        assert '"members"' in scene.page.locator("pre").inner_text()


def test_search_and_channels(scene: Scene) -> None:
    packed = [quote(" ".join(texts)[:500]) for texts in packs(TEXTS, PACKED)]
    scene.read([f"/search?q={text}" for text in packed])
    questions = (
        "script OR img OR alert",
        "svg OR onerror OR style",
        "type:post",
        "javascript OR data",
    )
    scene.read([f"/search?q={quote(question)}" for question in questions])
    scene.read([f"/write?channel={text}" for text in packed])
    channels = [quote(text, safe="") for text in TEXTS if text.strip("./")]
    scene.read([f"/channel/{channel}" for channel in sliced(channels, OWN_PAGE_EVERY)])


def test_circles_and_questions(scene: Scene, tmp_path: Path) -> None:
    author = scene.author
    peer = scene.window.peer
    circle = author.say(type="circle", name=PAYLOADS[0])
    author.say(type="circle", circle=circle, after=circle, add=[peer.feed], name=PAYLOADS[1])
    paths = ["/circles", *(f"/circles/{segment_of(circle)}{end}" for end in ("", "/minutes"))]
    for texts, kind in zip(packs(PAYLOADS, PACKED * 2), cycle(("chooseOne", "signUp", "pledge"))):
        text = texts[0]
        choices = [1, 2] if kind == "pledge" else texts
        details = {"type": kind, "choices": choices, "needed": [2] * len(texts), "unit": text}
        key = author.say(type="poll", circle=circle, title=text, body=text, details=details)
        answer = {"type": kind, "choice": 0, "choices": [0], "amount": 1}
        author.say(type="position", root=key, details=answer, reason=" ".join(texts), guest=text)
        author.say(type="poll-resolution", root=key, choices=[0], body=text)
        paths += [f"/questions/{segment_of(key)}", f"/questions/new?again={segment_of(key)}"]
    bring(peer, tmp_path / "circle.jsonl", author)
    peer.publish({"type": "circle-member", "circle": circle, "joined": True})
    scene.read(paths)
    scene.open(paths[3])
    assert scene.page.locator("button[name=choice]").count() == PACKED * 2


def test_what_one_types_oneself(scene: Scene) -> None:
    def type_and_look(text: str, channel: str) -> None:
        scene.page.get_by_label("Your text").fill(text)
        scene.page.get_by_role("textbox", name="Channel").fill(channel)
        scene.page.get_by_role("button", name="Preview").click()

    scene.open("/write")
    for texts in packs(TEXTS, 60):
        type_and_look("\n\n".join(texts), texts[0])
        scene.page.wait_for_selector("section[aria-label=Preview]")
        assert scene.page.evaluate(CHECK_PAGE) == []
        scene.open("/write")  # the draft
    scene.window.forget_draft()


def test_the_check_sees_what_it_should(scene: Scene) -> None:
    scene.open("/status")
    scene.page.evaluate(
        """document.body.append(new DOMParser().parseFromString(
          `<a href="javascript:x">x</a><p style="color:red" onclick="x">x</p>`, "text/html"
        ).body)"""
    )
    assert len(scene.page.evaluate(CHECK_PAGE)) == 3
    scene.page.evaluate("fetch('http://127.0.0.2:1/').catch(() => 0)")
    scene.wait_for_faults("127.0.0.2", 1)
    scene.window.faults.clear()


def test_the_content_security_policy_is_a_second_defence(scene: Scene) -> None:
    scene.open("/status")
    scene.page.evaluate(
        """() => {
          const script = document.createElement("script");
          script.textContent = "window.ran = true";
          const picture = document.createElement("img");
          picture.setAttribute("onerror", "window.ran = true");
          picture.src = "/no-picture";
          document.body.append(script, picture);
          document.body.setAttribute("style", "color: red");
        }"""
    )
    scene.wait_for_faults("Content Security Policy", 3)
    assert scene.page.evaluate("window.ran") is None
    scene.window.faults.clear()
