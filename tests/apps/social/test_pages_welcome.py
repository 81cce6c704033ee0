"""The first steps tick off what was done, and nothing else."""

import re
from collections.abc import Callable
from typing import Any

from lichen.node.net.transports.proxy import set_proxy

Visit = Callable[[Any], None]


async def ticked(site: Any) -> set[str]:
    await site.receive()
    return set(re.findall(r'done" id="step-(\w+)', (await site.get("/welcome")).text))


def test_each_step_has_its_own_cause(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        other = writer(1)
        assert "This is a demo." not in (await site.get("/guide")).text
        assert await ticked(site) == {"key"}
        await site.call("social.follow", {"id": other.id})
        assert await ticked(site) == {"key", "follow"}
        await site.call("social.unfollow", {"id": other.id})
        await site.call("social.post", {"text": "hello"})
        assert await ticked(site) == {"key", "write"}
        other.write(type="post", text="in a file")
        await site.receive(other)
        assert await ticked(site) == {"key", "write", "meet"}

    visit(scene)


def test_with_a_proxy_being_visible_is_not_offered(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        assert "Be visible" in (await site.get("/welcome")).text
        await set_proxy(site.service, f"127.0.0.1:{site.server.port}")
        page = (await site.get("/welcome")).text
        assert "Be visible" not in page
        assert "While a proxy is set" in page

    visit(scene)


def test_a_bad_address_stays_in_its_step(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        answer = await site.post("/network/connect", {"address": '"><b>', "back": "/welcome"})
        assert answer.status_code == 400
        step = answer.text.partition("step-meet")[2].partition("step-follow")[0]
        assert 'role="alert"' in step
        assert 'value="&#34;&gt;&lt;b&gt;"' in step

    visit(scene)
