"""Programs written against a release still find what they import."""

import subprocess
import sys

PROGRAM = """
import sys
from importlib import import_module
from importlib.util import find_spec
from inspect import signature

from lichen.apps.social.rules import Claim, believable_ms, choose_value, name_skeleton
from lichen.apps.social.view import NamesView
from lichen.store.maintenance.manifest import sync
from lichen.store.log import Log
from lichen.words.words import Words

assert "lichen.moved" not in sys.modules
assert callable(Words.npgettext)
signature(Log.last_no_at).bind(None, received_ms=0)

import lichen.lab.experiments.experiment
from lichen.apps.social.reading import names
from lichen.apps.social.reading.faces import Reaction, own_vote, reactions
from lichen.features.invites.door import Door
from lichen.features.invites.posters import helper, make_poster, service
from lichen.features.recovery.commands.restore import restore_backup
from lichen.node.app import finish, phrase_json, to_json
from lichen.node.home import sync_directory

assert lichen.lab.experiments.experiment is import_module("lichen.research.experiments.experiment")
assert names is import_module("lichen.people.names")
assert names.__spec__.name == "lichen.people.names"
assert Door is helper.Helper
assert make_poster is service.make_poster
for old in import_module("lichen.moved").MOVED:
    assert find_spec(old), old
for never in ("lichen.lab.nothing", "lichen.lab.experiments.nothing"):
    assert find_spec(never) is None, never
"""


def test_old_paths_give_the_same_modules_and_load_nothing_before_they_are_used() -> None:
    subprocess.run([sys.executable, "-c", PROGRAM], check=True)
