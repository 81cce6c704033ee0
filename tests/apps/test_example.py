"""A complete app of another package, in a running peer and in its pages."""

import re
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.apps import PACKAGES, all_apps, app_packages
from lichen.node.apps import left_out_of, run_app_work
from lichen.node.errors import ApiError
from lichen.node.paths import segment_of

Visit = Callable[[Callable[[Any], Awaitable[None]]], None]
GERMAN = {"accept-language": "de"}


def test_its_package_is_listed_after_ours(example: Path) -> None:
    assert app_packages() == (*PACKAGES, "lichen_seeds")
    assert [app.package for app in all_apps()] == [*PACKAGES, "lichen_seeds"]


def test_page_method_place_and_number(example: Path, visit: Visit) -> None:
    async def scene(house: Any) -> None:
        assert await house.call("seeds.list") == []
        assert 'data-watch="seeds.count" hidden>0<' in (await house.get("/settings")).text
        answer = await house.post("/seeds", {"name": "Marigold & Sons"})
        assert answer.headers["location"] == "/seeds"
        page = (await house.get("/seeds")).text
        assert "Marigold &amp; Sons</a>" in page
        assert re.search(r'<a href="/seeds" aria-current="page">.*<span>Seeds</span>', page)
        assert 'data-watch="seeds.count">1<' in page
        (offer,) = await house.call("seeds.list")
        assert offer["name"] == "Marigold & Sons"
        assert (await house.post("/seeds", {"name": " "})).status_code == 400
        german = (await house.get("/seeds", GERMAN)).text
        assert "<h1>Samen</h1>" in german
        assert "<span>Samen</span>" in german
        assert "<span>Einstellungen</span>" in german

    visit(scene)


def test_its_files_are_served(example: Path, visit: Visit) -> None:
    async def scene(house: Any) -> None:
        page = (await house.get("/settings")).text
        (styles,) = re.findall(r'href="(/static/\w+/seeds/styles.css)"', page)
        (icons,) = set(re.findall(r'href="(/static/\w+/seeds/icons.svg)#i-packet"', page))
        assert ".seeds-offer" in (await house.get(styles)).text
        assert 'id="i-packet"' in (await house.get(icons)).text
        house.browser.cookies.clear()
        assert (await house.get(styles)).status_code == 401, "it says which apps there are"
        assert (await house.get(styles.replace("seeds/styles", "tokens"))).status_code == 200

    visit(scene)


def test_nothing_else_is_served(example: Path, visit: Visit) -> None:
    async def scene(house: Any) -> None:
        page = (await house.get("/settings")).text
        (styles,) = re.findall(r'href="(/static/\w+/seeds/styles.css)"', page)
        for file in ("seeds/../app.py", "seeds/app.py", "seeds/", "other/styles.css"):
            assert (await house.get(styles.replace("seeds/styles.css", file))).status_code == 404

    visit(scene)


def test_its_messages_wherever_messages_are(
    example: Path, visit: Visit, writer: Callable[[int], Any], capsys: pytest.CaptureFixture[str]
) -> None:
    async def scene(house: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="What grows with you?")
        offer = anna.write(type="seeds-offer", name="Purple <b>carrots", root=root, branch=root)
        broken = anna.write(type="seeds-offer", title="nameless", root=root, branch=root)
        anna.write(type="unheard-of", root=root, branch=root)
        await house.receive(anna)
        own_page = f"/seeds/{segment_of(offer)}"

        thread = (await house.get(f"/thread/{segment_of(root)}")).text
        assert '<p class="seeds-offer">' in thread
        assert "Purple &lt;b&gt;carrots" in thread
        assert f'<a class="time" href="{own_page}">' in thread
        assert thread.count("which cannot be displayed yet") == 2, (
            "an unknown type, and one that fails"
        )
        assert "kind-failed" in capsys.readouterr().out

        found = (await house.get("/search?q=carrots")).text
        assert "Seeds to give away" in found
        assert own_page in found
        assert "<h1>Purple &lt;b&gt;carrots</h1>" in (await house.get(own_page)).text
        signed = (await house.get(f"/message/{segment_of(offer)}")).text
        assert f'href="{own_page}"' in signed
        assert "Seeds to give away" in signed
        assert (await house.get(f"/message/{segment_of(broken)}")).status_code == 200

    visit(scene)


def test_its_work_begins_and_ends_with_the_peer(example: Path, visit: Visit) -> None:
    async def scene(house: Any) -> None:
        file = house.service.home.directory / "apps" / "seeds" / "offers.txt"
        await house.post("/seeds", {"name": "Beans"})
        await house.get("/seeds")
        async with run_app_work(house.service):
            while not (file.exists() and file.read_text() == "Beans\n"):
                await house.get("/seeds")
        assert not file.exists()

    visit(scene)


def test_two_apps_with_one_name_are_told(
    example: Path, tmp_path: Path, use_packages: Callable[[Path], None]
) -> None:
    write_package(tmp_path, "other_seeds", "from lichen_seeds.app import APP")
    use_packages(tmp_path)
    with pytest.raises(ApiError, match=r"seeds and seeds cannot run together.*app: seeds"):
        all_apps()


def test_a_broken_package_is_left_out(
    example: Path, tmp_path: Path, use_packages: Callable[[Path], None], visit: Visit
) -> None:
    write_package(tmp_path, "broken_app", "import no_such_library")
    use_packages(tmp_path)

    async def scene(house: Any) -> None:
        assert [app.package for app in house.service.apps] == [*PACKAGES, "lichen_seeds"]
        (left_out,) = left_out_of(house.service)
        assert "broken_app" in left_out.words
        assert "no_such_library" in left_out.words
        assert "lichen-broken-app" in left_out.remedy
        assert (await house.get("/seeds")).status_code == 200

    visit(scene)


def write_package(folder: Path, package: str, program: str) -> None:
    """Write a package as an installer leaves it behind."""
    (folder / package).mkdir()
    (folder / package / "__init__.py").touch()
    (folder / package / "app.py").write_text(program)
    name = f"lichen-{package.replace('_', '-')}"
    described = folder / f"{name.replace('-', '_')}-1.0.dist-info"
    described.mkdir()
    (described / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {name}\nVersion: 1.0\n")
    (described / "entry_points.txt").write_text(f"[lichen.apps]\n{package} = {package}\n")
