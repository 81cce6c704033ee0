"""A complete app of another package, in a running peer and in its pages."""

import re
from collections.abc import Awaitable, Callable
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from lichen.apps import PACKAGES, all_apps, app_packages
from lichen.apps.installed import app_in_traceback
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.apps import left_out_of, run_app_work

pytestmark = pytest.mark.slow


Visit = Callable[[Callable[[Any], Awaitable[None]]], None]
GERMAN = {"accept-language": "de"}


def test_its_package_is_listed_after_ours(example: Path) -> None:
    assert app_packages() == (*PACKAGES, "lichen_seeds")
    assert [app.package for app in all_apps()] == [*PACKAGES, "lichen_seeds"]


def test_page_method_place_and_number(example: Path, visit: Visit) -> None:
    async def scene(site: Any) -> None:
        assert await site.call("seeds.list") == []
        assert 'data-watch="seeds.count" hidden>0<' in (await site.get("/settings")).text
        answer = await site.post("/seeds", {"name": "Marigold & Sons"})
        assert answer.headers["location"] == "/seeds"
        page = (await site.get("/seeds")).text
        assert "Marigold &amp; Sons</a>" in page
        assert re.search(r'<a href="/seeds" aria-current="page">.*<span>Seeds</span>', page)
        assert 'data-watch="seeds.count">1<' in page
        (offer,) = await site.call("seeds.list")
        assert offer["name"] == "Marigold & Sons"
        assert (await site.post("/seeds", {"name": " "})).status_code == 400
        german = (await site.get("/seeds", GERMAN)).text
        assert "<h1>Samen</h1>" in german
        assert "<span>Samen</span>" in german
        assert "<span>Netz</span>" in german

    visit(scene)


def test_its_files_are_served(example: Path, visit: Visit) -> None:
    async def scene(site: Any) -> None:
        page = (await site.get("/settings")).text
        (styles,) = re.findall(r'href="(/static/\w+/seeds/styles.css)"', page)
        (icons,) = set(re.findall(r'href="(/static/\w+/seeds/icons.svg)#i-packet"', page))
        assert ".seeds-offer" in (await site.get(styles)).text
        assert 'id="i-packet"' in (await site.get(icons)).text
        site.browser.cookies.clear()
        assert (await site.get(styles)).status_code == 401, "it says which apps there are"
        assert (await site.get(styles.replace("seeds/styles", "tokens"))).status_code == 200

    visit(scene)


def test_nothing_else_is_served(example: Path, visit: Visit) -> None:
    async def scene(site: Any) -> None:
        page = (await site.get("/settings")).text
        (styles,) = re.findall(r'href="(/static/\w+/seeds/styles.css)"', page)
        for file in ("seeds/../app.py", "seeds/app.py", "seeds/", "other/styles.css"):
            assert (await site.get(styles.replace("seeds/styles.css", file))).status_code == 404

    visit(scene)


def test_its_messages_wherever_messages_are(
    example: Path, visit: Visit, writer: Callable[[int], Any], capsys: pytest.CaptureFixture[str]
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="What grows with you?")
        offer = anna.write(type="seeds-offer", name="Purple <b>carrots", root=root, branch=root)
        broken = anna.write(type="seeds-offer", title="nameless", root=root, branch=root)
        anna.write(type="unheard-of", root=root, branch=root)
        await site.receive(anna)
        own_page = f"/seeds/{segment_of(offer)}"

        thread = (await site.get(f"/thread/{segment_of(root)}")).text
        assert '<p class="seeds-offer">' in thread
        assert "Purple &lt;b&gt;carrots" in thread
        assert f'<a class="time" href="{own_page}">' in thread
        assert thread.count("which cannot be displayed yet") == 2, (
            "an unknown type, and one that fails"
        )
        assert "kind-failed" in capsys.readouterr().out

        search_page = (await site.get("/search?q=carrots")).text
        assert "Seeds to give away" in search_page
        assert own_page in search_page
        assert "<h1>Purple &lt;b&gt;carrots</h1>" in (await site.get(own_page)).text
        signed = (await site.get(f"/message/{segment_of(offer)}")).text
        assert f'href="{own_page}"' in signed
        assert "Seeds to give away" in signed
        assert (await site.get(f"/message/{segment_of(broken)}")).status_code == 200

    visit(scene)


def test_its_work_begins_and_ends_with_the_peer(example: Path, visit: Visit) -> None:
    async def scene(site: Any) -> None:
        file = site.service.home.directory / "apps" / "seeds" / "offers.txt"
        await site.post("/seeds", {"name": "Beans"})
        await site.get("/seeds")
        async with run_app_work(site.service):
            while not (file.exists() and file.read_text() == "Beans\n"):
                await site.get("/seeds")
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

    async def scene(site: Any) -> None:
        assert [app.package for app in site.service.apps] == [*PACKAGES, "lichen_seeds"]
        (left_out,) = left_out_of(site.service)
        assert "broken_app" in left_out.words
        assert "no_such_library" in left_out.words
        assert "lichen-broken-app" in left_out.remedy
        assert (await site.get("/seeds")).status_code == 200

    visit(scene)


def test_an_app_with_wrong_sql_is_left_out(
    tmp_path: Path, use_packages: Callable[[Path], None], visit: Visit
) -> None:
    program = """
from lichen.sdk import App

class Broken:
    name, version, schema = "typo_rows", 1, "CREATE TABEL typo_rows(name)"

APP = App("typo", "typo_app", views=(Broken(),))
"""
    write_package(tmp_path, "typo_app", program)
    use_packages(tmp_path)

    async def scene(site: Any) -> None:
        (left_out,) = left_out_of(site.service)
        assert re.search("typo_app.*the view typo_rows.*TABEL", left_out.words)

    visit(scene)


def test_an_app_whose_lazy_methods_fail_is_left_out(
    tmp_path: Path, use_packages: Callable[[Path], None], visit: Visit
) -> None:
    program = """
from lichen.sdk import App, later, method_table

async def add(peer, request): ...

APP = App("lazy", "lazy_app", methods=later(lambda: method_table(add)))
"""
    write_package(tmp_path, "lazy_app", program)
    use_packages(tmp_path)

    async def scene(site: Any) -> None:
        with pytest.raises(ApiError, match="no async method") as refused:
            await site.call("lazy.add")
        assert re.search("lazy_app is left out.*annotate the second parameter", refused.value.hint)

    visit(scene)


def test_a_wrong_query_is_no_trouble_with_the_disk(example: Path, visit: Visit) -> None:
    async def scene(site: Any) -> None:
        with pytest.raises(ValueError, match="wrong query: no such column: nmae"):
            site.service.peer_for("seeds").views.read("SELECT nmae FROM seeds_offers")

    visit(scene)


def test_a_bug_is_blamed_on_the_app_that_raised_it(example: Path) -> None:
    with pytest.raises(AttributeError) as in_app:
        import_module("lichen_seeds.app").name_of(None)
    assert app_in_traceback(in_app.value) == "lichen_seeds"
    with pytest.raises(ValueError, match="path") as in_lichen:
        segment_of("no id")
    assert app_in_traceback(in_lichen.value) is None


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
