"""The wheel and the source archive in ``dist``, which ``make dist`` builds."""

import subprocess
import tarfile
import zipfile
from pathlib import Path

import pytest
from packaging.metadata import Metadata

from lichen import __version__

pytestmark = pytest.mark.campaign

PROJECT = Path(__file__).resolve().parents[2]
UV = PROJECT / "build" / "installers" / "bin" / "uv"
NAME = f"lichen-{__version__}"
WHEEL = PROJECT / "dist" / f"{NAME}-py3-none-any.whl"
SOURCE = PROJECT / "dist" / f"{NAME}.tar.gz"
BYTES_MAX = {WHEEL: 10_000_000, SOURCE: 32_000_000}
PYTHON = (PROJECT / ".python-version").read_text("utf-8").strip()
SYSTEMS = (
    "x86_64-manylinux_2_28",
    "aarch64-manylinux_2_28",
    "x86_64-pc-windows-msvc",
    "aarch64-pc-windows-msvc",
    "x86_64-apple-darwin",
    "aarch64-apple-darwin",
)


def output(*command: str | Path) -> str:
    return subprocess.run(
        command, cwd=PROJECT, stdout=subprocess.PIPE, text=True, check=True
    ).stdout


def tracked(folder: str) -> set[str]:
    return set(output("git", "ls-files", "-z", folder).split("\0")) - {""}


def test_the_source_archive_has_exactly_the_files_in_git() -> None:
    """So no stray file, such as a data folder in the checkout, is handed out."""
    with tarfile.open(SOURCE) as archive:
        names = {name.removeprefix(f"{NAME}/") for name in archive.getnames()}
    assert names == tracked(".") | {"PKG-INFO"}


def test_the_wheel_has_exactly_the_package_and_its_licence() -> None:
    about = ("METADATA", "RECORD", "WHEEL", "entry_points.txt", "licenses/LICENSE")
    expected = {name.removeprefix("src/") for name in tracked("src/lichen")}
    assert "lichen/py.typed" in expected
    with zipfile.ZipFile(WHEEL) as wheel:
        assert set(wheel.namelist()) == expected | {f"{NAME}.dist-info/{name}" for name in about}


@pytest.mark.parametrize("archive", [WHEEL, SOURCE], ids=["wheel", "source"])
def test_an_archive_is_small_enough_to_send(archive: Path) -> None:
    assert archive.stat().st_size < BYTES_MAX[archive]


def test_the_metadata_is_valid_and_the_same_in_both() -> None:
    with zipfile.ZipFile(WHEEL) as wheel, tarfile.open(SOURCE) as archive:
        text = wheel.read(f"{NAME}.dist-info/METADATA")
        other = archive.extractfile(f"{NAME}/PKG-INFO")
        assert other is not None
        assert other.read() == text
    metadata = Metadata.from_email(text, validate=True)
    assert (str(metadata.version), metadata.license_expression) == (__version__, "Apache-2.0")
    # The name on PyPI belongs to another project, so no extra may ask for it.
    assert "lichen" not in {requirement.name for requirement in metadata.requires_dist or ()}


def test_the_changelog_and_the_manual_name_this_version() -> None:
    assert f"\n## {__version__}\n" in (PROJECT / "CHANGELOG.md").read_text("utf-8")
    line = f"uv tool install --python {PYTHON} ./{WHEEL.name}\n"
    assert line in (PROJECT / "docs" / "guides" / "install.md").read_text("utf-8")


@pytest.mark.parametrize("system", SYSTEMS)
def test_no_compiler_is_needed(system: str) -> None:
    """An installer takes the newest version of a dependency, even if that has no wheel."""
    resolve = (UV, "pip", "compile", "--quiet", "--no-header", "pyproject.toml")
    target = ("--python", UV.with_name("python"), "--python-version", PYTHON)
    command = (*resolve, *target, "--python-platform", system, "--extra", "hosting")
    assert output(*command) == output(*command, "--only-binary", ":all:")
