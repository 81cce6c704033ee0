"""The pages of people: profiles, names, following, blocking and pictures."""

import asyncio
import html
import re
from collections.abc import Callable
from io import BytesIO
from typing import Any
from urllib.parse import quote

import pytest
from PIL import Image

from lichen.feed.refs import blob_id_from_bytes
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.service import Service

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


def path_of(feed: str, rest: str = "") -> str:
    return f"/people/{segment_of(feed)}{rest}"


class Blobs:
    """Keeps files in memory."""

    bytes_max = 5 << 20

    def __init__(self) -> None:
        self.added: list[bytes] = []

    async def add(self, data: bytes) -> str:
        self.added.append(data)
        return blob_id_from_bytes(len(self.added).to_bytes(32, "big"))

    async def read(self, _blob: str) -> bytes | None:
        return self.added[-1] if self.added else None

    def want(self, blob: str) -> None:
        """Ask nobody."""

    def size(self, _blob: str) -> int | None:
        return len(self.added[-1]) if self.added else None


@pytest.fixture
def blobs(monkeypatch: pytest.MonkeyPatch) -> Blobs:
    fake = Blobs()
    monkeypatch.setattr(Service, "blobs", fake, raising=False)
    return fake


def picture(kind: str = "PNG") -> bytes:
    out = BytesIO()
    Image.new("RGB", (40, 30), "green").save(out, kind)
    return out.getvalue()


def test_somebody_unknown_has_a_page(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        page = await site.get(path_of(writer(7).id))
        assert page.status_code == 200
        assert "Follow them to see what they write." in page.text
        assert "Nobody you follow follows them." in page.text

    visit(scene)


def test_lists_of_people(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        empty = {
            "follows": "You are not following anybody yet",
            "followers": "Nobody you know of follows you yet.",
            "nearby": "The people you follow have not published whom they follow.",
            "blocked": "You have not blocked anybody.",
            "nonsense": "You are not following anybody yet",
        }
        for kind, notice in empty.items():
            assert notice in (await site.get(f"/people?kind={kind}")).text
        anna = writer(1)
        others = [writer(number) for number in range(2, 64)]
        anna.write(type="contact", contact=site.own, following=True)
        for other in others:
            anna.write(type="contact", contact=other.id, following=True)
        await site.receive(anna)
        await site.call("social.follow", {"id": anna.id})
        await site.call("social.block", {"id": others[0].id})
        names = {}
        for kind in ("follows", "followers", "nearby", "blocked"):
            page = (await site.get(f"/people?kind={kind}")).text
            names[kind] = set(re.findall(r'class="name" href="/people/([^"]+)"', page))
        assert names["follows"] == names["followers"] == {segment_of(anna.id)}
        assert names["blocked"] - {segment_of(anna.id)} == {segment_of(others[0].id)}
        assert len(names["nearby"] - {segment_of(anna.id)}) == 50
        page = (await site.get("/people?kind=nearby")).text
        more = re.search(r'href="([^"]+)" rel="next"', page)
        assert more is not None
        rest = (await site.get(more[1].replace("&amp;", "&"))).text
        rest_names = set(re.findall(r'class="name" href="/people/([^"]+)"', rest))
        assert len((names["nearby"] | rest_names) - {segment_of(anna.id)}) == 61

    visit(scene)


def test_somebody_is_found_in_a_list_by_name(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        people = [writer(number) for number in range(1, 70)]
        for number, person in enumerate(people):
            person.write(type="about", about=person.id, name=f"Örn <b> & Kim/{number:02}")
        await site.receive(*people)
        for person in people:
            await site.call("social.follow", {"id": person.id})
        page = (await site.get("/people?name=orn%20%3Cb%3E%20%26")).text
        names = re.findall(r'class="name" href="/people/([^"]+)"', page)
        assert names[0] == segment_of(people[-1].id)
        more = re.search(r'href="([^"]+)" rel="next"', page)
        assert more is not None
        second = (await site.get(html.unescape(more[1]))).text
        names += re.findall(r'class="name" href="/people/([^"]+)"', second)
        assert len(names) == len(set(names)) == len(people)
        # A button on the second page returns to that page.
        (back, *_) = re.findall(r'name="back" value="([^"]+)"', second)
        answer = await site.post(
            path_of(people[0].id, "/relate"), {"act": "follow", "back": html.unescape(back)}
        )
        assert answer.headers["location"] == html.unescape(more[1])
        (segment,) = re.findall(
            r'class="name" href="/people/([^"]+)"', (await site.get("/people?name=07")).text
        )
        assert segment == segment_of(people[7].id)
        nobody = (await site.get("/people?name=%3Cscript%3E")).text
        assert "Nobody in this list has this name" in nobody
        assert 'href="/search?q=%3Cscript%3E"' in nobody
        assert "<script>" not in nobody
        assert (await site.get("/people?name=%00%ff&before=x")).status_code == 200

    visit(scene)


def test_past_the_last_page_the_list_is_not_called_empty(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="post", text="hello", channel="bread")
        await site.receive(anna)
        await site.call("social.follow", {"id": anna.id})
        for path in ("/", "/people", path_of(anna.id), "/channel/bread"):
            page = (await site.get(f"{path}?before=1")).text
            assert "Nothing more" in page, path
            assert 'href="/welcome"' not in page
            for text in (
                "You are not following anybody",
                "You have no threads by them",
                "You have no messages from this channel",
            ):
                assert text not in page

    visit(scene)


def test_following_and_blocking_go_back_where_they_were_asked(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        relate = path_of(anna.id, "/relate")
        for back, to in (
            ("/people?kind=followers", "/people?kind=followers"),
            ("/people?kind=nearby&name=%C3%B6+x&before=12", None),
            ("/people?kind=nearby&before=12\r\nset-cookie: a=b", path_of(anna.id)),
            ("/people?kind=//evil.example", path_of(anna.id)),
            ("/welcome", "/welcome"),
            ("https://evil.example/", path_of(anna.id)),
            ("//evil.example/", path_of(anna.id)),
            ("/\\evil.example", path_of(anna.id)),
            ("/people\r\nset-cookie: a=b", path_of(anna.id)),
            ("", path_of(anna.id)),
        ):
            for act in ("follow", "unfollow"):
                answer = await site.post(relate, {"act": act, "back": back})
                assert answer.headers["location"] == (to or back)
                assert "set-cookie" not in answer.headers
        count = len(site.own_messages())
        for act in ("", "eat", "social.follow"):
            assert (await site.post(relate, {"act": act})).status_code == 400
        for act in ("follow", "unfollow", "block"):
            answer = await site.post(path_of(site.own, "/relate"), {"act": act})
            assert answer.status_code == 400
            assert "yourself" in answer.text
        assert (await site.post("/people/x/relate", {"act": "follow"})).status_code == 404
        assert len(site.own_messages()) == count

    visit(scene)


def test_forms_of_the_network_lead_nowhere_else(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        for back in ("https://evil.example/", "//evil.example", "/settings", "/welcome\n"):
            answer = await site.post("/network/lan", {"lan": "off", "back": back})
            assert answer.headers["location"] == "/network"
        answer = await site.post("/network/lan", {"lan": "off", "back": "/welcome"})
        assert answer.headers["location"] == "/welcome"
        answer = await site.post("/network/connect", {"address": "net:nonsense<b>"})
        assert answer.status_code == 400
        assert "net:nonsense&lt;b&gt;" in answer.text, "what was typed is still there"

    visit(scene)


def test_blocked_people_are_shown_as_such(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        bert.write(type="about", about=bert.id, name="Bert", description="spiteful words")
        bert.write(type="post", text="spite")
        anna.write(type="contact", contact=bert.id, blocking=True)
        await site.receive(anna, bert)
        await site.call("social.follow", {"id": anna.id})
        before = (await site.get(path_of(bert.id))).text
        assert "spite" in before
        assert "whom you follow." in before, "a friend blocks them"
        await site.post(path_of(bert.id, "/relate"), {"act": "block"})
        page = (await site.get(path_of(bert.id))).text
        assert "spite" not in page
        assert "What they wrote is not shown while you block them." in page
        assert "Unblock" in page
        await site.post(path_of(bert.id, "/relate"), {"act": "unfollow"})
        assert "spite" in (await site.get(path_of(bert.id))).text

    visit(scene)


def test_hostile_people(visit: Visit, writer: Any) -> None:
    evil = "\u202e<b>&quot;" + "".join(map(chr, range(1, 32))) + "\u2028\x7f\ud83d"

    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        for person, subject in ((anna, anna), (bert, anna), (bert, bert)):
            person.write(type="about", about=subject.id, name=evil * 9, description=evil * 15)
            person.write(type="about", about=subject.id, image={"link": "&" + "x" * 5000})
            person.write(type="about", about=subject.id, image={"link": 7, "name": evil})
        person.write(type="about", about=anna.id, name="x" * 6000, description="> " * 300)
        anna.write(type="contact", contact=anna.id, following=True)
        anna.write(type="contact", contact=anna.id, blocking=True)
        anna.write(type="contact", contact="@x", following=True)
        await site.receive(anna, bert)
        await site.call("social.follow", {"id": anna.id})
        for path in ("/people", path_of(anna.id), path_of(bert.id), path_of(anna.id, "/edit")):
            page = await site.get(path)
            assert page.status_code == 200
            for name in re.findall(r"<bdi>(.*?)</bdi>", page.text):
                assert "\u202e" not in name
                assert len(name) < 600
            assert "<b>&quot;" not in page.text

    visit(scene)


def test_a_name_alone_can_be_saved(visit: Visit, blobs: Blobs) -> None:
    async def scene(site: Any) -> None:
        edit = path_of(site.own, "/edit")
        answer = await site.post(edit, {"name": "Anna", "description": ""})
        assert answer.status_code == 303, answer.text
        assert site.own_messages() == [{"type": "about", "about": site.own, "name": "Anna"}]
        assert 'value="Anna"' in (await site.get(edit)).text
        await site.post(edit, {"name": "Anna", "description": "a\r\nb"})
        assert site.own_messages()[1:] == [
            {"type": "about", "about": site.own, "description": "a\nb"}
        ]
        await site.post(edit, {"name": "Anna", "description": "a\nb"})
        assert len(site.own_messages()) == 2, "nothing has changed"
        await site.post(edit, {"name": "Anna", "description": " "})
        assert site.own_messages()[2]["description"] == {"remove": True}

    visit(scene)


def test_a_name_for_somebody_else_is_set_and_removed(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="about", about=anna.id, name="Anna")
        await site.receive(anna)
        edit = path_of(anna.id, "/edit")
        form = (await site.get(edit)).text
        assert 'name="name" value=""' in form, "their own name is not yours for them"
        assert 'name="picture"' not in form
        await site.post(edit, {"name": ""})
        assert site.own_messages() == []
        await site.post(edit, {"name": "sister", "description": "sly", "back": "//evil.example"})
        assert site.own_messages() == [{"type": "about", "about": anna.id, "name": "sister"}]
        assert 'name="name" value="sister"' in (await site.get(edit)).text
        assert "your name for them" in (await site.get(path_of(anna.id))).text
        await site.post(edit, {"name": ""})
        assert site.own_messages()[1]["name"] == {"remove": True}
        assert "<bdi>Anna</bdi>" in (await site.get(path_of(anna.id))).text

    visit(scene)


@pytest.mark.parametrize("name", ["\u202e", "x" * 500, "a\x07b"])
def test_an_invalid_name_stays_in_the_form(name: str, visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        fields = {"name": name, "description": "my words"}
        answer = await site.post(path_of(site.own, "/edit"), fields)
        assert answer.status_code == 400
        assert f'value="{name}"' in answer.text
        assert ">\nmy words</textarea>" in answer.text
        answer = await site.post("/welcome/name", {"name": name})
        assert answer.status_code == 400
        assert f'value="{name}"' in answer.text
        assert site.own_messages() == []

    visit(scene)


def test_a_picture_is_published_small_and_hostile_ones_are_not(visit: Visit, blobs: Blobs) -> None:
    async def scene(site: Any) -> None:
        edit = path_of(site.own, "/edit")
        svg = b'<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>'
        for data in (svg, b"MZ", b"\x89PNG\r\n\x1a\n", picture()[:60], b"<html>"):
            files = {"picture": ("a.png", data)}
            fields = {"name": "Anna", "description": "words"}
            answer = await site.post(edit, fields, files=files)
            assert answer.status_code == 400
            assert "not a readable picture" in answer.text
            assert 'value="Anna"' in answer.text
        assert blobs.added == []
        assert site.own_messages() == []
        answer = await site.post(edit, {}, files={"picture": ("a.png", picture())})
        assert answer.status_code == 303
        (about,) = site.own_messages()
        assert about["image"] == blob_id_from_bytes((1).to_bytes(32, "big"))
        profile_page = await site.get(path_of(site.own))
        assert f'src="/blob/{segment_of(about["image"])}?preview=1"' in profile_page.text
        sent = await site.get(f"/blob/{segment_of(about['image'])}")
        assert sent.headers["content-type"] == "image/jpeg"
        assert sent.content == blobs.added[0]

    visit(scene)


@pytest.mark.parametrize(
    ("data", "kind"),
    [
        (picture("PNG"), "image/png"),
        (picture("JPEG"), "image/jpeg"),
        (picture("GIF"), "image/gif"),
        (picture("WEBP"), "image/webp"),
        (b"\0\0\0\x1cftypavif", "image/avif"),
        (b'<svg xmlns="http://www.w3.org/2000/svg"/>', None),
        (b"<!doctype html><script>alert(1)</script>", None),
        (b"%PDF-1.7", None),
        (b"", None),
    ],
)
def test_a_file_is_a_picture_or_only_bytes(
    data: bytes, kind: str | None, visit: Visit, blobs: Blobs
) -> None:
    async def scene(site: Any) -> None:
        blobs.added.append(data)
        sent = await site.get(f"/blob/{'A' * 43}")
        assert sent.headers["content-type"] == (kind or "application/octet-stream")
        assert sent.headers["content-security-policy"] == "default-src 'none'; sandbox"
        assert sent.headers["x-content-type-options"] == "nosniff"
        assert ("content-disposition" in sent.headers) is (kind is None)
        assert sent.headers["cache-control"].startswith("private, ")

    visit(scene)


# Finding


def test_search_finds_or_says_that_nothing_fits(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="about", about=anna.id, name="Anna")
        post = anna.write(type="post", text="hello")
        await site.receive(anna)
        key = anna.id[1:44].replace("+", "-").replace("/", "_")
        moved = {
            anna.id: path_of(anna.id),
            post: f"/thread/{segment_of(post)}",
            f"ssb:feed/ed25519/{key}=": path_of(anna.id),
            f"https://viewer.example/{quote(post, safe='')}": f"/thread/{segment_of(post)}",
            "&" + "A" * 43 + "=.sha256": "/blob/" + "A" * 43,
            "#Garden": "/channel/garden",
            "#a/b%?": "/channel/a%2Fb%25",
            f"  {anna.id}  ": path_of(anna.id),
        }
        for query, to in moved.items():
            answer = await site.get(f"/search?q={quote(query, safe='')}")
            assert (answer.status_code, answer.headers["location"]) == (303, to), query
        for query in ("anna", "@ANNA", anna.id[:8], anna.id[1:8]):
            search_page = (await site.get(f"/search?q={quote(query, safe='')}")).text
            assert path_of(anna.id) in search_page, query
        for query in (post[:9], post[1:9]):
            search_page = (await site.get(f"/search?q={quote(query, safe='')}")).text
            assert segment_of(post) in search_page, query
        rubbish = [
            *("zzz", "ssb:", "ssb:rubbish", "ssb:message/classic/x", "#", "#.", "%", "&", "&x"),
            *("%%", "%s", "_", "*", "'", '"; DROP', "\x00", "\u202e", "x" * 5000, "@" + "x" * 60),
            *("<script>", "%ff", "ssb://feed/ed25519/" + "A" * 43),
        ]
        for query in rubbish:
            answer = await site.get(f"/search?q={quote(query, safe='')}")
            assert answer.status_code in {200, 303}, query
            assert "<script>" not in answer.text
        for query in ("zzz", "ssb:rubbish", "<script>"):
            assert "No results" in (await site.get(f"/search?q={quote(query)}")).text
        for path in ("/search", "/search?q=", "/search?q=%20", "/search?q=%ff", "/search?x=1"):
            assert (await site.get(path)).status_code == 200

    visit(scene)


def test_a_picture_sent_with_an_invalid_name_is_not_stored(visit: Visit, blobs: Blobs) -> None:
    async def scene(site: Any) -> None:
        path = path_of(site.own, "/edit")
        files = {"picture": ("a.png", picture())}
        for fields in ({"name": "\x07"}, {"name": "me", "description": "x" * 9000}):
            assert (await site.post(path, fields, files=files)).status_code == 400
            assert blobs.added == []
        assert (await site.post(path, {"name": "me"}, files=files)).status_code == 303
        assert len(blobs.added) == 1

    visit(scene)


def test_only_pictures_of_replicated_people_are_requested(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        wanted: list[str] = []
        site.service.shell.blobs.want = wanted.append
        anna = writer(1)
        bert = writer(2)
        pictures = {
            person.id: blob_id_from_bytes(bytes([number]) * 32)
            for number, person in enumerate((anna, bert))
        }
        for feed, image in pictures.items():
            anna.write(type="about", about=feed, image=image)
        await site.call("social.follow", {"id": anna.id})
        await site.receive(anna)
        await until_kept(site, anna.id, is_kept=True)
        for feed in pictures:
            await site.get(path_of(feed))
        assert set(wanted) == {pictures[anna.id]}
        wanted.clear()
        await site.call("social.block", {"id": anna.id})
        await until_kept(site, anna.id, is_kept=False)
        await site.get(path_of(anna.id))
        assert wanted == []

    visit(scene)


async def until_kept(site: Any, feed: str, *, is_kept: bool) -> None:
    """Wait for the core, which processes follows asynchronously."""
    for _ in range(1000):
        if (site.service.shell.core.hops().get(feed, -1) >= 0) is is_kept:
            return
        await asyncio.sleep(0.02)
    pytest.fail("in vain")
