"""A form counts once however often it is sent, and what was typed is never lost."""

import asyncio
import errno
import functools
import os
from collections.abc import AsyncIterator, Callable
from io import BytesIO
from random import Random
from typing import Any

import pytest
from PIL import Image
from starlette.datastructures import UploadFile

from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, Shown, Upload
from lichen.store.errors import DISK_FULL, StoreWriteFailed
from lichen.web import limits
from lichen.web.forms import FormDeduplicator

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
FORM = {"text": "hello", "act": "publish", "once": "a-word"}


class Handler:
    """Counts its calls, and returns the given answers."""

    def __init__(self, *answers: Answer | Exception) -> None:
        self.answers = list(answers)
        self.count = 0
        self.may_go_on = asyncio.Event()

    async def __call__(self) -> Answer:
        self.count += 1
        answer = self.answers.pop(0)
        await self.may_go_on.wait()
        if isinstance(answer, Exception):
            raise answer
        return answer


def in_loop[Test: Callable[..., Any]](test: Test) -> Test:
    @functools.wraps(test)
    def run(*arguments: Any, **more: Any) -> None:
        asyncio.run(test(*arguments, **more))

    return run  # type: ignore[return-value]


def send(
    sending: FormDeduplicator, handle: Handler, path: str = "/write", **fields: str
) -> asyncio.Task[Answer]:
    return asyncio.create_task(sending.answer(path, fields, {}, handle))


@in_loop
async def test_the_same_at_the_same_time_is_done_once() -> None:
    sending = FormDeduplicator()
    handle = Handler(Moved("/a"), Moved("/b"))
    sent = [send(sending, handle, text="x") for _ in range(5)]
    await asyncio.sleep(0)
    handle.may_go_on.set()
    assert {(await task).to for task in sent} == {"/a"}  # type: ignore[union-attr]
    assert handle.count == 1
    assert await send(sending, handle, text="x") == Moved("/b"), "without a word it is done again"


@in_loop
async def test_a_form_with_a_token_is_remembered_with_all_that_is_in_it() -> None:
    sending = FormDeduplicator()
    handle = Handler(*(Moved(f"/{number}") for number in range(4)))
    handle.may_go_on.set()
    assert await send(sending, handle, text="x", once="w") == Moved("/0")
    assert await send(sending, handle, text="x", once="w") == Moved("/0")
    assert await send(sending, handle, text="y", once="w") == Moved("/1"), "gone back and rewritten"
    assert await send(sending, handle, "/draft", text="y", once="w") == Moved("/2")
    upload = {"picture": Upload("a.png", b"1")}
    fields = {"text": "y", "once": "w"}
    assert await sending.answer("/draft", fields, upload, handle) == Moved("/3")


@pytest.mark.parametrize("failure", [ApiError("refused", "No."), Shown("web/fault.html")])
@in_loop
async def test_what_failed_may_be_sent_again(failure: Any) -> None:
    sending = FormDeduplicator()
    handle = Handler(failure, Moved("/a"))
    sent = [send(sending, handle, once="w") for _ in range(2)]
    await asyncio.sleep(0)
    handle.may_go_on.set()
    for outcome in await asyncio.gather(*sent, return_exceptions=True):
        assert outcome is failure
    assert await send(sending, handle, once="w") == Moved("/a")
    assert handle.count == 2


@in_loop
async def test_a_bounded_number_is_remembered(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "ONCE_MAX", 2)
    sending = FormDeduplicator()
    handle = Handler(*(Moved("/a") for _ in range(9)))
    slow = Handler(ApiError("refused", "No."))
    waiting = send(sending, slow, once="slow")
    await asyncio.sleep(0)
    handle.may_go_on.set()
    for token in "abc":
        await send(sending, handle, once=token)
    assert len(sending._answers) == 2
    slow.may_go_on.set()
    with pytest.raises(ApiError, match=r"No\."):
        await waiting


def test_a_post_sent_five_times_is_published_once(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        answers = await asyncio.gather(*(site.post("/write", FORM) for _ in range(5)))
        again = await site.post("/write", FORM)
        assert {response.headers["location"] for response in (*answers, again)} == {
            answers[0].headers["location"]
        }
        assert [content["text"] for content in site.own_messages()] == ["hello"]
        await site.post("/write", {**FORM, "text": "something else"})
        assert len(site.own_messages()) == 2

    visit(scene)


def test_followed_by_a_double_click_is_followed_once(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        segment = anna.id[1:44].replace("+", "-").replace("/", "_")
        path = f"/people/{segment}/relate"
        await asyncio.gather(*(site.post(path, {"act": "follow"}) for _ in range(3)))
        assert [content["type"] for content in site.own_messages()] == ["contact"]

    visit(scene)


def test_what_was_written_after_the_session_ended_comes_back(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        text = 'dear <all> &\n"friends"'
        await site.post("/leave", {})
        site.browser.cookies.clear()
        answer = await site.post("/write", {**FORM, "text": text, "channel": "garden"})
        assert answer.status_code == 401
        assert "dear &lt;all&gt; &amp;\n&#34;friends&#34;</textarea>" in answer.text
        assert 'name="channel" value="garden"' in answer.text
        assert 'method="post" action="/write"' in answer.text
        assert site.own not in answer.text
        assert site.own_messages() == []
        await site.browser.get(site.server.access.make_link(site.server.origin).url)
        sent = await site.post("/write", {**FORM, "text": text, "channel": "garden"})
        assert sent.status_code == 303
        assert [content["text"] for content in site.own_messages()] == [text]

    visit(scene)


@pytest.mark.parametrize(
    "fault",
    [
        StoreWriteFailed(DISK_FULL),
        ApiError("refused", "Publishing is paused."),
    ],
)
def test_what_cannot_be_published_is_still_there(
    fault: Exception, visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        async def publish(_contents: Any) -> Any:
            raise fault

        with monkeypatch.context() as patched:
            patched.setattr(site.service, "publish", publish)
            answer = await site.post("/write", FORM)
        assert answer.status_code == 400
        assert ">\nhello</textarea>" in answer.text
        assert 'role="alert"' in answer.text
        assert site.service.store.local.drafts.get("new").text == "hello"
        assert (await site.post("/write", FORM)).status_code == 303
        assert site.service.store.local.drafts.get("new") is None

    visit(scene)


def test_a_full_disk_loses_no_word_of_a_draft(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        def save_draft(*_arguments: Any) -> Any:
            raise StoreWriteFailed(DISK_FULL)

        monkeypatch.setattr(site.service.store.local.drafts.__class__, "save", save_draft)
        answer = await site.post("/write", {**FORM, "act": "preview"})
        assert ">\nhello</textarea>" in answer.text
        assert (await site.post("/write", FORM)).status_code == 303, "publishing needs no draft"

    visit(scene)


def test_a_text_too_long_comes_back_whole(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        for length in (9_000, 70_000, 300_000):
            text = "x" * length
            answer = await site.post("/write", {**FORM, "text": text})
            assert answer.status_code == 400, length
            assert f">\n{text}</textarea>" in answer.text
            assert "too long" in answer.text
        assert site.own_messages() == []

    visit(scene)


def edit_path(site: Any) -> str:
    return f"/people/{site.own[1:44].replace('+', '-').replace('/', '_')}/edit"


@pytest.mark.parametrize("size", [limits.FORM_BYTES_MAX + 10, limits.TYPED_BYTES_MAX + 10])
@pytest.mark.parametrize("kind", ["typed", "field", "file", "untold"])
def test_more_than_a_form_can_carry_is_explained(
    size: int, kind: str, visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    if kind == "file":
        monkeypatch.setattr(limits, "UPLOAD_BYTES_MAX", limits.FORM_BYTES_MAX)
    monkeypatch.setattr(limits, "BODY_BYTES_MAX", limits.TYPED_BYTES_MAX * 2)

    async def scene(site: Any) -> None:
        fields = {**FORM, "text": "x" * size}
        if kind == "file":
            files = {"picture": ("a.png", b"x" * size)}
            answer = await site.post(edit_path(site), {"name": "a"}, files=files)
        elif kind == "field":
            answer = await site.post("/write", fields, files={"picture": ("", b"")})
        elif kind == "typed":
            answer = await site.post("/write", fields)
        else:

            async def come() -> AsyncIterator[bytes]:
                yield b"text="
                for _ in range(size // 1000 + 1):
                    yield b"x" * 1000

            headers = {
                "origin": site.server.origin,
                "content-type": "application/x-www-form-urlencoded",
            }
            answer = await site.browser.post("/write", content=come(), headers=headers)
        assert answer.status_code == 413
        cause = "files are too large" if kind == "file" else "form contains too much data"
        assert cause in answer.text
        assert answer.headers["content-type"].startswith("text/html")
        assert site.own_messages() == []

    visit(scene)


def test_a_photograph_of_a_telephone_becomes_a_face(visit: Visit) -> None:
    """Nine megabytes, which is more than any file in the network may have."""
    image = Image.frombytes("L", (4000, 3000), Random(0).randbytes(12_000_000)).convert("RGB")
    taken = BytesIO()
    image.save(taken, "JPEG", quality=90)
    assert taken.tell() > 9_000_000

    async def scene(site: Any) -> None:
        files = {"picture": ("IMG_0001.JPG", taken.getvalue())}
        answer = await site.post(edit_path(site), {}, files=files)
        assert answer.status_code == 303
        (about,) = site.own_messages()
        assert site.service.blobs.size(about["image"]) < 300_000

    visit(scene)


def test_files_that_fill_the_disk_while_they_come_in_are_no_internal_error(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        async def fail(_file: Any, _data: bytes) -> None:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

        monkeypatch.setattr(UploadFile, "write", fail)
        answer = await site.post(edit_path(site), {}, files={"picture": ("a.png", b"x")})
        assert answer.status_code == 507

    visit(scene)


@pytest.mark.parametrize(
    ("body", "kind"),
    [
        (b"------", "multipart/form-data; boundary=x"),
        (b"a=1", "multipart/form-data"),
        (
            b"&".join(b"a%d=1" % number for number in range(200)),
            "application/x-www-form-urlencoded",
        ),
        (b"\xff\xfe=%ff&=&&;", "application/x-www-form-urlencoded"),
        (b'{"text": "x"}', "application/json"),
        (b"", ""),
    ],
)
def test_what_is_no_form_is_no_internal_error(body: bytes, kind: str, visit: Visit) -> None:
    async def scene(site: Any) -> None:
        headers = {"origin": site.server.origin, "content-type": kind}
        for path in ("/write", "/draft", "/welcome/name", "/network/connect", "/settings"):
            answer = await site.browser.post(path, content=body, headers=headers)
            assert answer.status_code in {200, 303, 400}, path
        assert site.own_messages() == []

    visit(scene)


@pytest.mark.parametrize("is_let_in", [True, False])
@pytest.mark.parametrize("kind", ["application/x-www-form-urlencoded", "multipart/form-data"])
def test_who_hangs_up_in_the_middle_of_a_form_leaves_no_trace(
    is_let_in: bool, kind: str, visit: Visit
) -> None:
    async def scene(site: Any) -> None:
        cookie = "; ".join(f"{name}={value}" for name, value in site.browser.cookies.items())
        headers = {
            "host": site.server.origin.removeprefix("http://"),
            "origin": site.server.origin,
            "content-type": f"{kind}; boundary=x",
            "cookie": cookie if is_let_in else "",
        }
        scope = {
            "type": "http",
            "method": "POST",
            "path": "/write",
            "raw_path": b"/write",
            "query_string": b"",
            "headers": [(name.encode(), value.encode()) for name, value in headers.items()],
        }
        messages = [
            {
                "type": "http.request",
                "body": b"text=hel" if "urlencoded" in kind else b"--x\r\n",
                "more_body": True,
            },
            {"type": "http.disconnect"},
        ]
        sent: list[Any] = []

        async def receive() -> Any:
            return messages.pop(0)

        async def send(message: Any) -> None:
            sent.append(message)

        # What is raised here, uvicorn writes to the terminal as a traceback.
        await site.server.application.asgi(scope, receive, send)
        assert sent[0]["status"] == 400
        assert site.own_messages() == []

    visit(scene)
