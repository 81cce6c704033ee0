"""The page Radio, and what other pages say to somebody who has only a radio."""

from typing import Any

from lichen.node.interface.paths import segment_of

PATH = "/network/radio"
MODEM = {"act": "add", "form": "new", "device": "127.0.0.1:1", "bitrate": "1200"}


def test_forms_set_up_a_modem_and_give_consent(visit: Any) -> None:
    async def scene(site: Any) -> None:
        assert PATH in (await site.get("/network")).text
        assert "cannot be recalled" in (await site.get(PATH)).text
        refused = await site.post(PATH, MODEM)
        assert refused.status_code == 400
        assert "Choose either" in refused.text
        assert 'value="127.0.0.1:1"' in refused.text
        await site.post(PATH, MODEM | {"duty": "1 %"})
        assert "0 of 36 seconds" in (await site.get(PATH)).text
        assert "127.0.0.1:1" in (await site.get("/network")).text
        await site.post(PATH, MODEM | {"duty": "1", "listenOnly": "yes"})
        assert [modem["duty"] for modem in (await site.call("lichen.radio"))["modems"]] == [0]
        for act in ("allow", "allow", "withdraw", "remove"):
            assert (await site.post(PATH, MODEM | {"act": act})).status_code == 303
        assert await site.call("lichen.radio") == {"isAllowed": False, "modems": []}
        assert [content["allowed"] for content in site.own_messages()] == [True, False]
        page = await site.get(f"/message/{segment_of(site.service.store.log.at(site.own, 1).key)}")
        assert "allowed their messages on radio" in page.text

    visit(scene)


def test_the_chat_says_what_radio_can_and_cannot_do(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        ada = writer(1)
        ada.write(type="contact", contact=site.own, following=True)
        await site.receive(ada)
        await site.call("lichen.addRadio", MODEM | {"duty": 1})
        await site.call("lichen.allowRadio", True)
        sent = await site.call(
            "publish", {"type": "post", "text": "x", "recps": [site.own, ada.id]}
        )
        await site.receive()
        path = f"/thread/{segment_of(sent['key'])}"

        async def chat() -> Any:
            return (await site.browser.get(path, follow_redirects=True)).text

        await site.call("lichen.radio")
        assert "Radio confirms nothing" in await chat()
        assert "no way to reach" not in await chat()
        assert "has a call sign" not in await chat()
        await site.call("lichen.addRadio", MODEM | {"duty": 1, "call": "DL1ABC"})
        assert "has a call sign" in await chat()
        assert "Radio confirms nothing" not in await chat()
        menu = await site.get(f"/message/{segment_of(ada.messages[0].key)}/menu")
        assert "has a call sign" in menu.text

    visit(scene)
