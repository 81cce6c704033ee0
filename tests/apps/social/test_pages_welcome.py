"""The first steps tick off what was done, and nothing else."""

import re
from collections.abc import Callable
from typing import Any

from lichen.node.net.transports.proxy import set_proxy

Visit = Callable[[Any], None]


async def ticked(house: Any) -> set[str]:
    await house.receive()
    return set(re.findall(r'done" id="step-(\w+)', (await house.get("/welcome")).text))


def test_each_step_has_its_own_cause(visit: Visit, writer: Any) -> None:
    async def scene(house: Any) -> None:
        other = writer(1)
        assert "This is a demo." not in (await house.get("/guide")).text
        assert await ticked(house) == {"key"}
        await house.call("social.follow", {"id": other.id})
        assert await ticked(house) == {"key", "follow"}
        await house.call("social.unfollow", {"id": other.id})
        await house.call("social.post", {"text": "hello"})
        assert await ticked(house) == {"key", "write"}
        other.write(type="post", text="in a file")
        await house.receive(other)
        assert await ticked(house) == {"key", "write", "meet"}

    visit(scene)


def test_with_a_proxy_being_visible_is_not_offered(visit: Visit) -> None:
    async def scene(house: Any) -> None:
        assert "Be visible" in (await house.get("/welcome")).text
        await set_proxy(house.service, f"127.0.0.1:{house.server.port}")
        page = (await house.get("/welcome")).text
        assert "Be visible" not in page
        assert "While a proxy is set" in page

    visit(scene)


def test_a_bad_address_stays_in_its_step(visit: Visit) -> None:
    async def scene(house: Any) -> None:
        answer = await house.post("/network/connect", {"address": '"><b>', "back": "/welcome"})
        assert answer.status_code == 400
        step = answer.text.partition("step-meet")[2].partition("step-follow")[0]
        assert 'role="alert"' in step
        assert 'value="&#34;&gt;&lt;b&gt;"' in step

    visit(scene)
