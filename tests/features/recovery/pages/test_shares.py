"""The pages for shares, without a browser."""

import re
from typing import Any

import pytest
from keepers import OWNER, answers_to

from lichen.cli.members import member
from lichen.features.recovery.share_requests import ShareRequest
from lichen.sdk.testing import peers
from lichen.store.handover import SHARE_REQUEST_FILE

pytestmark = pytest.mark.slow


PATH = "/recovery/shares"


def code_in(page: Any) -> str:
    return str(re.findall(r"readonly>(LICHEN-[^<]+)<", page.text)[0])


def test_giving_checking_and_helping() -> None:
    with peers(3) as (owner, ada, ben):
        assert "cannot be taken back" in owner.get(PATH).text
        form = {"act": "give", f"friend {ada.id}": "yes", f"friend {ben.id}": "yes"}
        for bad in form, {**form, "understood": "yes", "threshold": "3"}:
            assert owner.post(PATH, bad).status == 400
        for _ in range(2):  # a double click
            owner.post(PATH, {**form, "understood": "yes"})
        assert member(owner.call("status"), "ownSequence") == 4, "two follows and one set"
        assert "Too few shares are confirmed" in owner.get("/recovery").text
        owner.post(PATH, {"act": "drill"})
        while "Enough shares are confirmed: 2 of 2" not in owner.get(PATH).text:
            pass  # the friends' peers run during each request
        assert ada.get("/activity").text.count("gave you a share") == 1
        assert ada.call("private.conversations") == []

        real, false = (ShareRequest(bytes([first_byte]) + bytes(31)) for first_byte in (9, 16))
        form = {"owner": owner.id, "request": false.text}
        for compared in "", "yes", " ".join(real.words):
            page = ada.post(f"{PATH}/help", {**form, "compared": compared})
            assert "An impostor would ask" in page.text
            assert "LICHEN-ANSWER" not in page.text
        for bad in {"owner": ben.id}, {"request": real.text[:-12]}:
            assert ada.post(f"{PATH}/help", form | bad).status == 400
        page = ada.post(f"{PATH}/help", {**form, "compared": " ".join(false.words)})
        assert code_in(page).startswith("LICHEN-ANSWER-1")
        assert ada.post(f"{PATH}/recover", {"act": "ask"}).status == 400


def test_coming_back_publishes_nothing_and_erases_the_request(visit: Any) -> None:
    async def scene(site: Any) -> None:
        path = f"{PATH}/recover"
        use = {"act": "use", "owner": OWNER.id}
        assert "at least two friends" in (await site.get(PATH)).text
        assert "You keep no shares" in (await site.get(f"{PATH}/help")).text
        await site.post(path, {"act": "ask"})
        answers = answers_to(code_in(await site.get(path)))
        for answer in answers[:2]:
            await site.post(path, {"act": "add", "answer": answer})
        assert (await site.post(path, use)).headers["location"] == path
        await site.reopen()
        assert (
            "same as answer 1" in (await site.post(path, {"act": "add", "answer": answers[0]})).text
        )
        await site.post(path, {"act": "add", "answer": answers[4]})
        confirm = (await site.post(path, use)).headers["location"]
        assert site.own_messages() == []
        await site.post(confirm, {"only-here": OWNER.id})
        await site.reopen()
        assert (site.own, site.service.shell.is_guarded) == (OWNER.id, True)
        assert not (site.service.home.directory / SHARE_REQUEST_FILE).exists()

    visit(scene)
