"""The status page says what is the matter, what it means and what helps, in plain words."""

import re
from collections.abc import Callable
from typing import Any

from lichen.gossip import events
from lichen.node.interface.paths import segment_of
from lichen.store.errors import DAMAGED, StoreReadFailed

Play = Callable[[Any], None]
TITLES = {
    "en": {
        "Message types and links", "Who follows and blocks whom", "Threads", "Channels",
        "Names and pictures of people", "Likes", "Search index", "Private messages",
        "Files in private messages", "Private groups", "Messages in private groups",
        "Notes to yourself", "Gatherings", "Tags", "Edits and deletions",
        "Repositories", "Private repositories", "Issues and pull requests",
        "Private issues and pull requests",
        "Offers and needs", "Public deals", "Private deals", "Accounts", "Copies for others",
        "Circles", "Questions", "Delivery of private messages", "Moves to new identities",
        "Lend and give", "Mentions", "Expenses",
    },
    "de": {
        "Nachrichtentypen und Verweise", "Wer wem folgt und wen blockiert", "Threads",
        "Kanäle", "Namen und Bilder von Leuten", "Gefällt mir", "Suchindex",
        "Private Nachrichten", "Dateien in privaten Nachrichten", "Private Gruppen",
        "Nachrichten in privaten Gruppen", "Notizen an dich selbst", "Treffen",
        "Schlagwörter", "Bearbeitungen und Löschungen", "Repositorys", "Private Repositorys",
        "Issues und Pull-Requests", "Private Issues und Pull-Requests",
        "Angebote und Gesuche", "Öffentliche Abmachungen", "Private Abmachungen", "Konten",
        "Kopien für andere", "Kreise", "Fragen", "Zustellung privater Nachrichten",
        "Umzüge zu neuen Identitäten", "Leihen und schenken", "Erwähnungen", "Ausgaben",
    },
}  # fmt: skip


def findings(page: str) -> list[str]:
    return re.findall(r'<div class="notice (\w+)">.*?<b>(.*?)</b>', page, re.DOTALL)


def test_views_have_plain_names(visit: Play) -> None:
    async def scene(site: Any) -> None:
        for language, titles in TITLES.items():
            page = (await site.get("/status", {"accept-language": language})).text
            section = page.partition('id="views"')[2].partition("</section>")[0]
            assert set(re.findall("<dt>(.*?)</dt>", section)) == titles, language

    visit(scene)


def test_a_peer_that_passed_on_what_was_not_signed_is_reported_until_it_is_blocked(
    visit: Play, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        forger = writer(1)
        victim = writer(2)
        forger.write(type="about", about=forger.id, name="Crooked Carl")
        await site.receive(forger)
        assert "Trust" not in (await site.get("/status")).text
        site.service.shell.deliver(events.AuditFailed(victim.id, 7, forger.id))
        page = (await site.get("/status")).text
        assert ("warn", "Trust") in findings(page)
        assert "1 computer once sent messages with invalid signatures." in page
        assert "They may have a faulty disk or program" in page
        assert f'<a class="name" href="/people/{segment_of(forger.id)}"><bdi>Crooked Carl' in page
        assert (await site.call("status"))["distrustedPeers"] == [forger.id]
        (finding,) = (
            finding for finding in await site.call("lichen.doctor") if finding["check"] == "trust"
        )
        assert finding["feeds"] == [forger.id]
        assert (await site.post("/status/trust", {"peer": forger.id})).status_code == 303
        assert "Trust" not in (await site.get("/status")).text
        refused = await site.post("/status/trust", {"peer": forger.id})
        assert "is not distrusted" in refused.text
        site.service.shell.deliver(events.AuditFailed(victim.id, 7, forger.id))
        assert ("warn", "Trust") in findings((await site.get("/status")).text)
        await site.call("social.block", {"id": forger.id})
        assert "Trust" not in (await site.get("/status")).text
        assert (await site.call("status"))["distrustedPeers"] == []

    visit(scene)


def test_damage_that_was_met_is_reported_with_what_repairs_it(
    visit: Play, writer: Any, monkeypatch: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        key = anna.write(type="post", text="hello")
        await site.receive(anna)
        assert "lichen fsck" not in (await site.get("/status")).text

        def fail(*_: Any) -> None:
            raise StoreReadFailed(DAMAGED)

        with monkeypatch.context() as patch:
            patch.setattr(site.service.store.log.__class__, "get", fail)
            page = await site.get(f"/message/{segment_of(key)}")
        assert page.status_code == 500
        assert "lichen fsck --heal" in page.text
        page = (await site.get("/status")).text
        assert ("bad", "Messages") in findings(page)
        assert "lichen fsck --heal" in page
        assert '<a class="bar-state" href="/status"' in page
        assert "Data on disk is damaged" in (await site.get("/people")).text
        assert (await site.call("status"))["damage"] == DAMAGED

    visit(scene)
