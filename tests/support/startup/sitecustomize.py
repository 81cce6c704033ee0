"""Runs first in every Python process that a test starts: this folder is on ``PYTHONPATH``."""

import os
import sys

import delays  # noqa: F401
import guard  # noqa: F401
import timeouts  # noqa: F401
from import_hooks import AfterImport


def _share_templates(rendering: object) -> None:
    from shared_templates import Templates  # noqa: PLC0415 (imports Jinja)

    if hasattr(rendering, "_COMPILED"):  # a release may lack it
        rendering._COMPILED = Templates(rendering._COMPILED, os.environ["TESTS_REUSED"])


if "TESTS_REUSED" in os.environ:
    sys.meta_path.insert(0, AfterImport({"lichen.web.rendering"}, _share_templates))
