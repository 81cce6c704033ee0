"""The public names of the SDK change only on purpose, are documented, and load on first use."""

import ast
import re
import subprocess
import sys
import tomllib
import zipfile
from importlib import import_module
from pathlib import Path

import forking
import pytest

pytestmark = pytest.mark.slow


ROOT = Path(__file__).resolve().parents[2]
SAVED = Path(__file__).with_name("public.txt").read_text("utf-8")
LAZY_MODULES = ("lichen.sdk", "lichen.sdk.web", "lichen.sdk.cli")
EXCEPTIONS_MAX = 20
"""Imports of built-in apps that bypass the SDK. Lower it when you remove one; never raise it."""


def python(*arguments: str | Path) -> str:
    return subprocess.check_output([sys.executable, *arguments], text=True)


def test_the_public_names_are_the_saved_ones() -> None:
    command = [sys.executable, ROOT / "docs" / "sdk_page.py"]
    listing = forking.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
    assert listing == SAVED, "If that is meant: python docs/sdk_page.py > tests/sdk/public.txt"


def test_the_reference_describes_every_name_and_method() -> None:
    page = (ROOT / "docs" / "reference" / "sdk.md").read_text("utf-8")
    described = set()
    for section in page.split("\n## ")[1:]:
        module = section.partition("\n")[0]
        names = re.findall(r"^#### `(\w+)`\n\n```python\n[^`]+```\n\n[^#-]", section, re.MULTILINE)
        described |= {f"{module}.{name}" for name in names}
    assert described == set(re.findall(r"^lichen\.sdk[\w.]+", SAVED, re.MULTILINE))
    assert re.findall(r"^- `.*\) -> [^`]*`$", page, re.MULTILINE) == []


@pytest.mark.parametrize("name", LAZY_MODULES)
def test_a_module_has_the_names_of_its_stub(name: str) -> None:
    module = import_module(name)
    imports = ast.parse(Path(f"{module.__file__}i").read_text("utf-8")).body
    offered = [(alias.asname, node.module, alias.name) for node in imports for alias in node.names]
    assert module.__all__ == dir(module) == sorted(alias for alias, _home, _name in offered)
    for alias, home, original in offered:
        assert getattr(module, alias) is getattr(import_module(home), original)
    with pytest.raises(AttributeError, match=f"'{name}' has no attribute 'nothing'"):
        _ = module.nothing


def test_nothing_is_loaded_until_a_name_is_used() -> None:
    def loaded(program: str) -> set[str]:
        names = python("-c", f"import sys, {program}; print(*sys.modules)").split()
        return {name for name in names if re.match(r"lichen|msgspec|click|apsw", name)}

    imports = ", ".join(LAZY_MODULES)
    assert loaded(imports) - loaded("lichen") == {*LAZY_MODULES, "lichen.sdk.exports"}
    assert not {"msgspec", "click", "apsw"} & loaded(imports)
    assert "msgspec" in loaded(f"{imports}; lichen.sdk.Request")


def test_the_wheel_has_the_stubs(tmp_path: Path) -> None:
    flags = ("--no-index", "--no-deps", "--no-build-isolation", "--disable-pip-version-check")
    python("-m", "pip", "wheel", *flags, "--wheel-dir", tmp_path, ROOT)
    with zipfile.ZipFile(next(tmp_path.glob("*.whl"))) as wheel:
        files = set(wheel.namelist())
    assert {f"lichen/sdk/{name}.pyi" for name in ("__init__", "web", "cli")} <= files
    assert "lichen/py.typed" in files


def test_the_exceptions_of_the_import_contract_are_few_exact_and_explained() -> None:
    text = (ROOT / "pyproject.toml").read_text("utf-8")
    project = tomllib.loads(text)
    (ignored,) = (
        contract["ignored_imports"]
        for contract in project["tool"]["importlinter"]["contracts"]
        if contract["name"].startswith("Built-in apps import the SDK")
    )
    allowed = {
        "lichen.apps.** -> lichen.sdk.cli",
        "lichen.apps.** -> lichen.sdk.web",
        "lichen.apps.installed -> lichen.**",
    }
    exceptions = set(ignored) - allowed
    assert len(exceptions) <= EXCEPTIONS_MAX
    for line in exceptions:
        assert re.fullmatch(r"lichen\.apps\.\w\S* -> [\w.]+", line), "name one app and one module"
        assert re.search(rf'\n +# \S.*\n +"{re.escape(line)}"', text), f"no reason above {line}"
