"""Run mypy so that it also checks the names that ``later()`` loads from strings.

    python tests/structure/type_check.py [OPTIONS OF MYPY]

``later("module:name")`` returns ``Any``, so mypy alone would miss a name that no longer exists, or
a function with the wrong signature. It therefore gets a copy of each such file in which the call is
replaced by ``module.name``. The copy keeps the line numbers, and errors name the real file.

These names close import cycles that do not exist at run time. If mypy "cannot determine" the type
of a table in such a cycle, annotate the table.
"""

import ast
import re
import subprocess
import sys
import tempfile
from pathlib import Path

LATER_CALL = re.compile(r'\blater\(\s*"(?P<module>lichen[\w.]+)(?::(?P<name>[\w.]+))?",?\s*\)')


def with_direct_names(source: str) -> str:
    """Return a module's source with the names that it loads later, and their imports."""
    modules = sorted({call["module"] for call in LATER_CALL.finditer(source)})
    if not modules:
        return source
    lines = LATER_CALL.sub(_direct_name, source).split("\n")
    # The imports share the last line of the docstring, so that no line moves.
    docstring = ast.parse(source).body[0]
    lines[docstring.end_lineno - 1] += f"; import {', '.join(modules)}"
    return "\n".join(lines)


def _direct_name(call: re.Match[str]) -> str:
    dotted_name = ".".join(filter(None, (call["module"], call["name"])))
    line_breaks = "\n" * call[0].count("\n")
    return f"({dotted_name}{line_breaks})"


def run_mypy(source_folder: Path, options: list[str]) -> int:
    """Run mypy with copies in place of the files that use ``later()``. Returns its exit code."""
    with tempfile.TemporaryDirectory() as copies:
        command = [sys.executable, "-m", "mypy", *options]
        for number, path in enumerate(sorted(source_folder.rglob("*.py"))):
            source = path.read_text("utf-8")
            direct_source = with_direct_names(source)
            if direct_source != source:
                copy = Path(copies, f"{number}.py")
                copy.write_text(direct_source, "utf-8")
                command += ["--shadow-file", str(path), str(copy)]
        return subprocess.run(command, check=False).returncode


if __name__ == "__main__":
    sys.exit(run_mypy(Path("src"), sys.argv[1:]))
