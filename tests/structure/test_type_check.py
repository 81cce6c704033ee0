"""mypy sees the names that ``later()`` loads from strings."""

import os
import subprocess
import sys
from pathlib import Path

from lichen.node.later import later

SCRIPT = Path(__file__).with_name("type_check.py")
USER = '''"""Loads names later.

The docstring has several lines.
"""

from typing import Any

def later(source: str) -> Any: ...

module = later("lichen.sums")
double = later(
    "lichen.sums:double",
)
missing = later("lichen.sums:triple")
double(2)
double("two")
module.halve(2)
'''


def test_wrong_names_and_arguments_are_reported_at_their_lines(tmp_path: Path) -> None:
    package = tmp_path / "src" / "lichen"
    package.mkdir(parents=True)
    (package / "__init__.py").touch()
    (package / "sums.py").write_text("def double(number: int) -> int: return 2 * number\n")
    (package / "user.py").write_text(USER)
    command = [sys.executable, SCRIPT, "--cache-dir", os.devnull, "src"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    errors = [line.split(":") for line in result.stdout.splitlines() if ": error:" in line]
    assert {Path(path).name for path, *_rest in errors} == {"user.py"}
    assert [int(line_number) for _path, line_number, *_rest in errors] == [14, 16, 17]
    assert result.returncode == 1
    assert (package / "user.py").read_text() == USER


def test_a_function_that_is_loaded_later_takes_keywords_as_its_type_says() -> None:
    assert later("builtins:int")("ff", base=16) == 255
