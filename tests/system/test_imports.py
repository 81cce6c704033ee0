"""Two threads import a package and one of its submodules at the same moment."""

import subprocess
import sys
from pathlib import Path

RACE = """
import importlib.machinery, threading
from lichen.system.imports import import_packages_first

import_packages_first()
rival = threading.Thread(target=__import__, args=["package.part"])

def let_the_rival_in(loader, spec):
    # The package is locked now, but not yet in sys.modules. Wait until the rival needs a lock.
    if spec.name == "package":
        rival.start()
        while not importlib._bootstrap._blocking_on.get(rival.ident):
            rival.join(0.01)
        rival.join(0.1)

importlib.machinery.SourceFileLoader.create_module = let_the_rival_in
import package
rival.join()
print(package.VALUE)
"""


def test_both_imports_succeed(tmp_path: Path) -> None:
    (tmp_path / "package").mkdir()
    (tmp_path / "package" / "__init__.py").write_text("from package.part import VALUE")
    (tmp_path / "package" / "part.py").write_text("VALUE = 7")
    command = [sys.executable, "-c", RACE]
    ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (ended.stdout.strip(), ended.stderr) == ("7", "")
