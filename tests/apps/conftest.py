"""The app in ``example``, built and installed into a folder of its own."""

import subprocess
import sys
from collections.abc import Callable, Iterator
from importlib import invalidate_caches
from pathlib import Path

import pytest

from lichen.words import words

EXAMPLE = Path(__file__).with_name("example")


def install(source: Path, folder: Path) -> None:
    """Build and install a package, without a network."""
    flags = ("--no-index", "--no-deps", "--no-build-isolation", "--no-compile", "--quiet")
    command = [sys.executable, "-m", "pip", "install", *flags, "--target", str(folder), str(source)]
    subprocess.run([*command, "--disable-pip-version-check"], check=True, timeout=120)


@pytest.fixture(scope="session")
def example_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder in which the example is installed; other processes find it by PYTHONPATH."""
    folder = tmp_path_factory.mktemp("installed")
    install(EXAMPLE, folder)
    return folder


@pytest.fixture
def use_packages(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[Path], None]]:
    """Return what makes this process find the packages in a folder, until the test is over."""
    monkeypatch.setattr(words, "_app_locales", list(words._app_locales))
    monkeypatch.setattr(words, "_spoken", {})
    used = []

    def use(folder: Path) -> None:
        monkeypatch.syspath_prepend(folder)
        used.append(folder)

    yield use
    for name, module in list(sys.modules.items()):
        if any(str(folder) in (getattr(module, "__file__", None) or "") for folder in used):
            del sys.modules[name]
    invalidate_caches()


@pytest.fixture
def example(example_folder: Path, use_packages: Callable[[Path], None]) -> Path:
    """Install the example for this process; return its folder."""
    use_packages(example_folder)
    return example_folder
