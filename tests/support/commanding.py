"""Commands on a real data folder. Starting a process costs ten times what most commands do."""

import io
import os
import subprocess
import sys
from pathlib import Path

import pytest
from sizes import IS_FULL

from lichen.cli.main import run


def run_command(home: Path, *arguments: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    """Run a command in this process; at full size, in a process of its own."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LICHEN_HOME", str(home))
        if IS_FULL:
            command = [sys.executable, "-m", "lichen", *arguments]
            return subprocess.run(
                command, input=stdin, capture_output=True, encoding="utf-8", check=False, timeout=60
            )
        out = io.BytesIO()
        err = io.BytesIO()
        for name, data in {
            "stdin": io.BytesIO(stdin.encode()),
            "stdout": out,
            "stderr": err,
        }.items():
            patch.setattr(
                sys, name, io.TextIOWrapper(data, "utf-8", newline="\n", write_through=True)
            )
        umask = os.umask(0o077)
        try:
            code = run(arguments)
        finally:
            os.umask(umask)
        return subprocess.CompletedProcess(
            arguments, code, out.getvalue().decode(), err.getvalue().decode()
        )
