"""Keeps peers independent of the machine's load and network, mostly by raising timeouts.

Each is set as soon as its module has run, so that default arguments and other modules get the
raised value. This file imports nothing new, because tests count the modules of a start.
"""

import os
import sys

from guard import IS_REAL_NETWORK
from import_hooks import AfterImport

ANSWER_S = 20
STALL_S = 600.0
RAISED = {
    "lichen.node.runtime.limits": {"FOLD_S_MAX": ANSWER_S},
    "lichen.web.limits": {"NUMBER_S_MAX": ANSWER_S, "LIVE_FOLD_S_MAX": ANSWER_S},
    "lichen.apps.social.search.service": {"FOLD_S_MAX": ANSWER_S, "PRIVATE_S_MAX": ANSWER_S},
    "lichen.apps.social.pages.search": {"SLOW_S_MAX": ANSWER_S},
    "lichen.api.ssb_server.folder": {"ANSWER_S_MAX": ANSWER_S},
    "lichen.apps.git.viewer.objects": {"FORMAT_S_MAX": ANSWER_S},
    "lichen.program.commands.scripting.completion": {"WAIT_S_MAX": ANSWER_S},
}
"""After these, a busy peer gives a partial answer."""
if IS_REAL_NETWORK:
    # The monitor would take a stall for sleep, and report the machine's routes.
    RAISED["lichen.node.runtime.limits"]["SUSPENDED_S_MIN"] = STALL_S
    RAISED["lichen.node.net.monitor"] = {"find_routes": lambda _hosts: {"here": "10.0.0.2"}}
    # Hosting on the Wi-Fi would listen on the machine's network, and ask its router.
    RAISED["lichen.features.hosting.networks"] = {"find_networks": list}

REAL: dict[str, object] = {}
"""The values that were replaced, by their full names."""
KEEP_REAL = "TESTS_REAL_TIMEOUTS"


def _raise_limits(module: object) -> None:
    name = module.__name__
    for limit, value in RAISED[name].items():
        REAL[f"{name}.{limit}"] = getattr(module, limit, None)  # a release may lack it
        setattr(module, limit, value)


if KEEP_REAL not in os.environ:
    sys.meta_path.insert(0, AfterImport({*RAISED}, _raise_limits))
