"""Every feature has the same shape, and costs nothing before it is used."""

import subprocess
import sys
from collections import Counter
from importlib import import_module
from pathlib import Path

import pytest

from lichen import features
from lichen.api.methods import MODULES, methods_of
from lichen.apps import all_apps
from lichen.features.invites.service import SSB_INVITE
from lichen.node.runtime.feature import Part

pytestmark = pytest.mark.slow


HOOKS = (
    *("work", "duties", "status", "health", "notices", "broadcast"),
    *("on_poster", "hosted_site", "before_move"),
)


def modules_after(program: str) -> set[str]:
    command = [sys.executable, "-c", f"import sys; {program}; print(*sys.modules)"]
    return set(subprocess.check_output(command, text=True).splitlines()[-1].split())


def test_every_folder_is_registered_under_its_name() -> None:
    folders = {file.parent.name for file in features.FOLDER.glob("*/__init__.py")}
    assert folders == set(features.NAMES)
    assert tuple(feature.name for feature in features.load_features()) == features.NAMES


def test_all_that_a_feature_names_exists() -> None:
    for feature in features.load_features():
        assert set(feature.private_pages) <= {page.path for page in feature.pages}
        assert all(Part in part.__mro__ for part in feature.parts)
        hooks = [getattr(feature, name) for name in HOOKS]
        hooks += [check.run for check in feature.checks]
        if feature.backup is not None:
            hooks += [feature.backup.saver, feature.backup.restore]
        assert all(hook is None or hook.__name__ for hook in hooks)


def test_requests_are_declared_in_the_api_of_their_feature() -> None:
    for feature in features.load_features():
        for name, method in feature.methods.items():
            if name in SSB_INVITE:  # they accept whatever ssb-server does
                continue
            assert method.request is not None, name
            assert method.request.__module__.startswith(f"lichen.features.{feature.name}.api")


def test_every_method_under_lichen_is_typed() -> None:
    untyped = [name for name, method in methods_of(()).items() if method.request is None]
    assert [name for name in untyped if name.startswith("lichen.")] == []


def test_no_method_is_in_two_tables() -> None:
    tables = [import_module(f"lichen.api.{module}").METHODS for module in MODULES]
    tables += [provider.methods for provider in (*features.load_features(), *all_apps())]
    counts = Counter(name for table in tables for name in table)
    assert [name for name, count in counts.items() if count > 1] == []


def test_a_command_of_a_feature_imports_neither_apps_nor_reach(tmp_path: Path) -> None:
    arguments = ["storage", "--home", str(tmp_path)]
    modules = modules_after(f"from lichen.cli.main import run; assert run({arguments}) == 0")
    assert "lichen.features.maintenance.service" in modules
    assert "lichen.apps.bookmarks.service" not in modules
    assert "lichen.features.reach.reach" not in modules


def test_requests_import_no_peer() -> None:
    homes = {
        method.request.__module__
        for feature in features.load_features()
        for method in feature.methods.values()
        if method.request is not None
    }
    modules = modules_after(f"import {', '.join(homes)}")
    assert not modules & {"lichen.store.store", "lichen.gossip.node", "lichen.node.interface.app"}


def test_the_help_imports_only_the_declarations() -> None:
    modules = modules_after("from lichen.cli.main import run; run(['--help'])")
    assert "asyncio" not in modules
    loaded = {name for name in modules if name.startswith("lichen.features.")}
    assert loaded == {f"lichen.features.{name}" for name in features.NAMES}
