"""Pages for everyday use show no key, unless two names would be confused."""

import re
from typing import Any

from lichen.api.client import OfflineClient
from lichen.apps.circles import api as circles
from lichen.node.interface.paths import segment_of

KEY = re.compile(r"[\w+/-]{43}|[@%&][\w+/]{6,}…")
MECHANICS = re.compile(r"\b(?:fetch\w*|feeds?|signs|signature)\b")
UNSEEN = re.compile(r'(?s)<head>.*?</head>|</summary>(?:<p class="id">[^<]*</p>)+|<[^>]*>')
PATHS = """
/ /welcome /write /thread/{post} /people /people/{ben} /people/{own} /people/{own}/edit
/search?q=ben /search?q=ladder /channels /articles /bookmarks /moderation /moderation/{ben}
/market /market/add /market/mine /market/accounts /market/accounts/new /settings /network
/private /private/{ben} /activity /gatherings /circles /circles/{circle} /questions/{poll}
"""


async def text_at(site: Any, path: str) -> str:
    page = await site.get(path)
    assert page.status_code == 200, path
    return UNSEEN.sub(" ", page.text)


def test_no_key_and_no_mechanics(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        client = OfflineClient(site.service)
        ben = writer(1)
        await site.post("/welcome/name", {"name": "Ana"})
        await site.call("social.follow", {"id": ben.id})
        ben.write(type="about", about=ben.id, name="Ben")
        post = ben.write(type="post", text="Who has a ladder?")
        await site.receive(ben)
        circle = (await circles.Create("Mill", True).call(client)).id
        poll = (await circles.Ask("proposal", "A ladder?", circle=circle).call(client)).id
        assert "circle-accounts" not in (await site.get(f"/circles/{segment_of(circle)}")).text
        form = {"act": "propose", "circle": circle, "limit": "10 h"}
        account = (await site.post("/market/accounts/new", form)).headers["location"]
        ids = {"own": site.own, "ben": ben.id, "post": post, "circle": circle, "poll": poll}
        paths = PATHS.format_map({name: segment_of(ref) for name, ref in ids.items()}).split()
        jargon = []
        for path in (*paths, account):
            text = (await text_at(site, path)).replace(str(site.service.home.directory), "")
            jargon += [(path, term) for term in KEY.findall(text) + MECHANICS.findall(text)]
            assert not (path.startswith("/market") and "group" in text), path
        assert jargon == []

    visit(scene)


def test_namesakes_can_be_told_apart(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        for ben in (writer(1), writer(2)):
            await site.call("social.follow", {"id": ben.id})
            ben.write(type="about", about=ben.id, name="Ben")
            await site.receive(ben)
        for path in ("/search?q=ben", "/market/accounts/new"):
            assert len({*KEY.findall(await text_at(site, path))}) == 2, path

    visit(scene)
