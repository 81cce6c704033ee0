"""One-time links and sessions: who is admitted, for how long, and what is stored on disk."""

from collections.abc import Callable
from concurrent.futures import Future
from pathlib import Path
from typing import Any

import pytest
from access import has_mode

from lichen.feed.identity import generate_identity
from lichen.node.interface.paths import segment_of
from lichen.web import limits
from lichen.web.access import DAY_S, SESSIONS_SETTING, Access, folder_for_browsers

Visit = Callable[[Any], None]
OWN = generate_identity(b"\1" * 32).id
ORIGIN = "http://127.0.0.1:8990"


class Settings:
    """Stores settings as the real store does."""

    def __init__(self) -> None:
        self.kept: dict[str, Any] = {}

    def setting(self, name: str) -> Any:
        return self.kept.get(name)

    def set_setting(self, name: str, value: Any) -> Future[None]:
        self.kept[name] = value
        return Future()


class Clock:
    def __init__(self) -> None:
        self.now = 1.7e9

    def __call__(self) -> float:
        return self.now


class Logins:
    """A peer's ``Access`` with a clock that the test controls."""

    def __init__(self, directory: Path) -> None:
        self.directory, self.clock, self.settings = directory, Clock(), Settings()
        self.access: Any
        self.restart()

    def restart(self) -> None:
        self.access = Access(OWN, self.settings, self.directory, self.clock)  # type: ignore[arg-type]

    def files(self) -> list[Path]:
        return sorted(self.directory.glob("*"))

    def token(self) -> str:
        return str(self.access.make_link(ORIGIN).url.rpartition("/")[2])

    def let_in(self) -> str:
        value = self.access.use_link(self.token())
        assert isinstance(value, str)
        return value


@pytest.fixture
def logins(tmp_path: Path) -> Logins:
    return Logins(tmp_path)


def test_a_link_works_once(logins: Logins) -> None:
    token = logins.token()
    value = logins.access.use_link(token)
    assert logins.access.is_session(value)
    assert logins.access.use_link(token) is None
    assert logins.access.use_link("") is None
    assert not logins.access.is_session(token)


def test_a_link_works_for_a_minute(logins: Logins) -> None:
    early = logins.token()
    late = logins.token()
    logins.clock.now += limits.LINK_S_MAX - 0.1
    assert logins.access.use_link(early) is not None
    logins.clock.now += 0.1
    assert logins.access.use_link(late) is None
    assert logins.files() == []


def set_home(monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:
    for name in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(name, str(folder))


def test_a_file_leads_the_browser_on_and_nobody_else(logins: Logins) -> None:
    link = logins.access.make_link(ORIGIN)
    assert logins.files() == [link.file]
    assert has_mode(link.file, 0o600)
    assert f'content="0;url={link.url}"' in link.file.read_text()
    assert link.url.rpartition("/")[2] not in str(link.file)
    logins.access.use_link(link.url.rpartition("/")[2])
    assert logins.files() == []


@pytest.mark.parametrize("end", ["close", "restart"])
def test_no_link_outlives_the_run(end: str, logins: Logins) -> None:
    token = logins.token()
    if end == "close":
        logins.access.close()
    else:
        logins.restart()
    assert logins.files() == []
    assert logins.access.use_link(token) is None


@pytest.mark.parametrize(
    ("private", "is_seen"),
    [
        ("home/.local/share/lichen/run", False),
        ("home/Documents/.lichen/run", False),
        ("home/Library/Application Support/lichen/run", True),
        ("elsewhere/run", False),
    ],
)
def test_the_file_is_where_a_browser_from_a_snap_may_read_it(
    private: str, is_seen: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = tmp_path / private
    home = tmp_path / "home"
    folder.mkdir(parents=True)
    home.mkdir(exist_ok=True)
    set_home(monkeypatch, home)
    assert folder_for_browsers(folder) == (folder if is_seen else home)


def test_without_a_home_of_ones_own_the_file_is_with_the_data(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_home(monkeypatch, tmp_path / "never-made")
    assert folder_for_browsers(tmp_path) == tmp_path
    set_home(monkeypatch, tmp_path)
    monkeypatch.setattr("lichen.web.access.is_own", lambda _path: False)
    assert folder_for_browsers(tmp_path / ".data") == tmp_path / ".data"


def test_files_of_others_in_the_same_folder_stay(logins: Logins) -> None:
    others = [logins.directory / name for name in ("open-site.html", "lichen-AAAAAAAA-open-1.html")]
    for other in others:
        other.touch()
    logins.token()
    logins.access.close()
    logins.restart()
    assert logins.files() == sorted(others)


def test_links_are_limited(logins: Logins) -> None:
    tokens = [logins.token() for _ in range(limits.LINKS_MAX + 3)]
    assert len(logins.files()) == limits.LINKS_MAX
    assert [logins.access.use_link(token) is None for token in tokens] == (
        [True] * 3 + [False] * limits.LINKS_MAX
    )


def test_sessions_survive_a_restart_and_only_their_digest_is_kept(logins: Logins) -> None:
    value = logins.let_in()
    assert value not in repr(logins.settings.kept)
    logins.restart()
    assert logins.access.is_session(value)
    assert not logins.access.is_session(next(iter(logins.settings.kept[SESSIONS_SETTING])))


def test_a_session_lasts_while_it_is_used(logins: Logins) -> None:
    value = logins.let_in()
    other = logins.let_in()
    for _ in range(3):
        logins.clock.now += limits.SESSION_DAYS * DAY_S
        assert logins.access.is_session(value)
    logins.restart()
    assert not logins.access.is_session(other)
    assert len(logins.access._sessions) == 1
    logins.clock.now += (limits.SESSION_DAYS + 1) * DAY_S
    assert not logins.access.is_session(value)


def test_sessions_are_limited_and_the_oldest_is_evicted(logins: Logins) -> None:
    values = []
    for _ in range(limits.SESSIONS_MAX):
        values.append(logins.let_in())
        logins.clock.now += DAY_S / 10
    logins.clock.now += DAY_S
    assert logins.access.is_session(values[0])
    newest = logins.let_in()
    assert [logins.access.is_session(session) for session in (values[0], values[1], newest)] == [
        True,
        False,
        True,
    ]
    assert len(logins.access._sessions) == limits.SESSIONS_MAX


def test_a_session_ends_at_once(logins: Logins) -> None:
    first = logins.let_in()
    second = logins.let_in()
    third = logins.let_in()
    logins.access.end_session(first)
    assert [logins.access.is_session(session) for session in (first, second, third)] == [
        False,
        True,
        True,
    ]
    assert logins.access.end_others(second) == 1
    logins.restart()
    assert [logins.access.is_session(session) for session in (first, second, third)] == [
        False,
        True,
        False,
    ]


@pytest.mark.parametrize("kept", [7, [], {"x": "y"}, {"x": None}, "all", {"x": True, "y": 1.5}])
def test_damaged_settings_let_nobody_in(kept: Any, logins: Logins) -> None:
    logins.settings.kept[SESSIONS_SETTING] = kept
    logins.restart()
    assert not logins.access.is_session("x")
    assert logins.access.is_session(logins.let_in())


@pytest.mark.parametrize("value", [None, "", "x", "\ud800", "x" * 100_000])
def test_rubbish_is_no_session(value: str | None, logins: Logins) -> None:
    assert not logins.access.is_session(value)
    logins.access.end_session(value)


def test_the_cookie_is_the_peers_own_and_out_of_reach(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        link = site.server.access.make_link(site.server.origin)
        site.browser.cookies.clear()
        assert (await site.browser.head(link.url)).status_code == 200, "looking ahead"
        answer = await site.browser.get(link.url)
        name, _, rest = answer.headers["set-cookie"].partition("=")
        assert name == f"lichen-{site.own[1:9].replace('+', '-').replace('/', '_')}"
        attributes = {part.strip().lower() for part in rest.split(";")[1:]}
        assert attributes == {"httponly", "samesite=strict", "path=/", "max-age=2592000"}
        assert site.own not in answer.text
        assert (await site.get("/people")).status_code == 200
        assert not link.file.exists()
        assert (await site.get(link.url)).status_code == 200, "a reload leads home"
        site.browser.cookies.clear()
        stale = await site.get(link.url)
        assert stale.status_code == 403
        assert "This link has already been used" in stale.text

    visit(scene)


def test_whoever_comes_back_every_day_stays_signed_in(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        name = site.server.access.cookie
        value = site.browser.cookies[name]
        for path in ("/people", "/settings"):
            answer = await site.get(path)
            assert f"{name}={value}; " in answer.headers["set-cookie"]
            assert "max-age=2592000" in answer.headers["set-cookie"].lower()
        picture = await site.get(f"/face/{segment_of(site.own)}.svg")
        assert "set-cookie" not in picture.headers, "it may be kept for ever"
        site.browser.cookies.clear()
        assert "set-cookie" not in (await site.get("/people")).headers

    visit(scene)


def test_leaving_and_letting_no_other_in(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        name = site.server.access.cookie
        own_cookie = site.browser.cookies.pop(name)
        await site.browser.get(site.server.access.make_link(site.server.origin).url)
        other = site.browser.cookies[name]
        assert own_cookie != other
        answer = await site.post("/leave", {"others": "1"})
        assert answer.headers["location"] == "/settings/devices#browsers"
        assert (await site.get("/people")).status_code == 200
        site.browser.cookies.set(name, own_cookie, domain="127.0.0.1", path="/")
        site.browser.cookies.clear()
        site.browser.cookies.set(name, own_cookie)
        assert (await site.get("/people")).status_code == 401
        site.browser.cookies.clear()
        site.browser.cookies.set(name, other)
        answer = await site.post("/leave", {})
        assert answer.headers["location"] == "/"
        assert f'{name}=""; ' in answer.headers["set-cookie"]
        site.browser.cookies.set(name, other)
        assert (await site.get("/people")).status_code == 401

    visit(scene)
