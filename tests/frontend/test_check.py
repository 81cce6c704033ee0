"""The check of scripts, styles and templates, on small projects."""

import re
import runpy
import subprocess
from pathlib import Path

import needs
import pytest

pytestmark = pytest.mark.slow


CHECK = runpy.run_path(str(Path(__file__).with_name("check.py")))
WEB = "src/lichen/web"
LONG_LINE = "x" * 121 + "\n"
TOO_NEW = {
    "module": (
        "AbortSignal.timeout(1)",
        "form?.requestSubmit()",
        "new FormData(form, button)",
        "/(?<!a)b/",
        "new RegExp(`(?<=a)b`)",
        "/a/v",
        "menu.togglePopover()",
        "list.toSorted()",
        "Object.groupBy(a, b)",
        "if (button.ariaBusy) f()",
        "Object.assign(note, { role: 'alert' })",
        "new OffscreenCanvas(1, 1)",
        "Notification.permission",
        "navigator.share()",
        "new URLSearchParams().size",
        "find('a:has(b)')",
        "new Worker('a.js', { type: 'module' })",
        "class A { static {} }",
    ),
    "style": (
        "a:popover-open { top: 0 }",
        "a:has(b) { top: 0 }",
        "a:dir(rtl) { top: 0 }",
        "a { & b { top: 0 } }",
        "a { b { top: 0 } }",
        "a { height: 1dvh }",
        "a { height: 1vh; height: var(--a, 1dvh) }",
        "a { --b: light-dark(red, blue) }",
        "a { color: color-mix(in srgb, red, blue) }",
        "a { overflow: clip }",
        "a { user-select: none }",
        "a { content: 'b' / '' }",
        "@container (min-width: 1px) { a { top: 0 } }",
        "@media (scripting: none) { a { top: 0 } }",
        "@media (width > 1px) { a { top: 0 } }",
        "@supports (display: grid) { a:has(b) { top: 0 } }",
        "@supports not selector(:has(*)) { a:has(b) { top: 0 } }",
    ),
    "template": (
        "<p{% if a > b %} popover{% endif %}>",
        '<button popovertarget="{{ f("a") }}">',
        "<search>",
        "<p inert>",
        '<script type="importmap">',
    ),
}
WITH_FALLBACK = {
    "module": (
        "a.checkVisibility?.()",
        "if (navigator.share) navigator.share()",
        "'Notification' in window && Notification.permission",
        "a.at(-1).dataset.role",
    ),
    "style": (
        "a { height: 1vh; height: 1dvh }",
        "a { -webkit-user-select: none; user-select: none }",
        "@supports selector(:has(*)) { a:has(b) { top: 0 } }",
    ),
    "template": ('{# <p popover> #}<dialog title="a popover">',),
}


def write_project(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def problems_of(root: Path, files: dict[str, str]) -> str:
    write_project(root, files)
    return "\n".join(CHECK["check"](root))


@pytest.fixture
def without_linter(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(needs.NEEDS, "js-lint", needs.Need("ESLint", "Install it.", lambda: False))
    monkeypatch.setattr(needs, "IS_CI", False)


@pytest.mark.needs("js-lint")
def test_scripts_styles_and_templates_are_checked(tmp_path: Path) -> None:
    files = {
        f"{WEB}/static/good.js": 'navigator.serviceWorker.register("worker.js");\n',
        f"{WEB}/static/worker.js": "skipWaiting();\ndocument.close();\n",
        f"{WEB}/static/broken.js": "const = 1;\n",
        f"{WEB}/static/new.js": "document.body.requestSubmit();\n",
        f"{WEB}/static/dense.css": "a{color:red}\n",
        f"{WEB}/static/typo.css": "a {\n  colour: red;\n}\n",
        f"{WEB}/templates/long.html": f"<search>{'é' * 112}\n{LONG_LINE}",
        "examples/undefined.js": "absent();\n",
    }
    assert problems_of(tmp_path, files).replace(f"{WEB}/", "").splitlines() == [
        "templates/long.html:2: longer than 120 characters",
        "static/broken.js: does not load: Unexpected token '='",
        "examples/undefined.js:1: 'absent' is not defined. (no-undef)",
        "static/broken.js:1: Parsing error: Unexpected token = (ESLint)",
        "static/broken.js: not formatted; run make format",
        "static/dense.css: not formatted; run make format",
        "static/new.js:1: requestSubmit is missing in Safari on iOS 15.4 (floor/scripts)",
        "static/typo.css:2: Unknown property 'colour' found. (css/no-invalid-properties)",
        "static/worker.js:2: 'document' is not defined. (no-undef)",
        (
            "templates/long.html:1: <search> is missing in Safari on iOS 15.4, Chrome Android 100,"
            " Firefox 100"
        ),
    ]


@pytest.mark.needs("js-lint")
def test_what_the_oldest_browsers_lack_needs_a_fallback() -> None:
    sources = [
        CHECK["Source"](text, "", kind, text)
        for kind in TOO_NEW
        for text in (*TOO_NEW[kind], *WITH_FALLBACK[kind])
    ]
    problems = CHECK["lint_problems"](sources)
    refused = {
        problem.split(":1: ")[0] for problem in problems if re.search("missing in|Parsing", problem)
    }
    assert refused == {text for texts in TOO_NEW.values() for text in texts}


@pytest.mark.needs("js-lint")
def test_files_are_formatted(tmp_path: Path) -> None:
    write_project(tmp_path, {"src/dense.css": "a{color:red}\n"})
    assert CHECK["main"](["--format"], tmp_path) == 0
    assert (tmp_path / "src/dense.css").read_text() == "a {\n  color: red;\n}\n"


@pytest.mark.needs("js-lint")
@pytest.mark.usefixtures("without_linter")
def test_a_script_is_parsed_in_the_way_that_it_is_loaded(tmp_path: Path) -> None:
    only_module = "export {};\n"
    only_classic = "with (self) {}\n"
    files = {
        f"{WEB}/static/start.js": (
            "navigator.serviceWorker.register(new URL(`worker.js?${1}`, import.meta.url));\n"
            'new Worker("modern.js", { type: "module" });\n'
        ),
        f"{WEB}/static/worker.js": only_module,
        f"{WEB}/static/modern.js": only_module,
        f"{WEB}/static/classic.js": only_module,
        f"{WEB}/static/module.js": only_classic,
        f"{WEB}/templates/page.html": (
            "<script src=\"{{ static('classic.js') }}\"></script>\n"
            "<script>{% if a %}f({{ b|tojson }});{% endif %}</script>\n"
            '<script type="application/json">{"a": 1, "b": 2}</script>\n'
            '<script type="module">export {};</script>\n'
            "<script>export {};</script>\n"
        ),
    }
    failed = [Path(line.split(": ")[0]).name for line in problems_of(tmp_path, files).splitlines()]
    assert failed == ["classic.js", "module.js", "worker.js", "page.html:5"]


@pytest.mark.needs("js-lint")
@pytest.mark.usefixtures("without_linter")
def test_imports_are_resolved_where_the_files_are_served(tmp_path: Path) -> None:
    files = {
        f"{WEB}/static/reach.js": "export const ask = 1;",
        "src/lichen/features/hosting/static/good.js": 'import { ask } from "./reach.js";',
        "src/lichen/apps/a/static/good.js": 'import { ask } from "../reach.js";',
        "src/lichen/apps/a/static/name.js": 'import { tell } from "../reach.js";',
        "src/lichen/apps/a/static/path.js": 'import { ask } from "./reach.js";',
    }
    name, path = problems_of(tmp_path, files).splitlines()
    assert "name.js: does not load" in name
    assert "export named 'tell'" in name
    assert 'path.js: does not load: cannot find "./reach.js"' in path


@pytest.mark.needs("js-lint")
@pytest.mark.usefixtures("without_linter")
@pytest.mark.parametrize(("is_ci", "code", "said"), [(False, 0, "Left out"), (True, 1, "CI must")])
def test_missing_tools_are_named_and_fail_only_in_ci(
    is_ci: bool,
    code: int,
    said: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setattr(needs, "IS_CI", is_ci)
    assert CHECK["main"]([], tmp_path) == code
    assert said in "".join(capsys.readouterr())


def test_make_lint_runs_the_check() -> None:
    output = subprocess.check_output(["make", "--dry-run", "lint"], cwd=CHECK["PROJECT"], text=True)
    assert "tests/frontend/check.py" in output
