"""Every feature has the same shape, and costs nothing before it is used."""

import subprocess
import sys

from lichen import features
from lichen.node.runtime.feature import Part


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
        assert all(hook is None or hook.__name__ for hook in (feature.work, feature.duties))


def test_requests_are_declared_in_the_api_of_their_feature() -> None:
    for feature in features.load_features():
        for name, method in feature.methods.items():
            assert method.request is not None, name
            assert method.request.__module__.startswith(f"lichen.features.{feature.name}.api")


def test_requests_import_no_peer() -> None:
    homes = {
        method.request.__module__
        for feature in features.load_features()
        for method in feature.methods.values()
    }
    modules = modules_after(f"import {', '.join(homes)}")
    assert not modules & {"lichen.store.store", "lichen.gossip.node", "lichen.node.interface.app"}


def test_the_help_imports_only_the_declarations() -> None:
    modules = modules_after("from lichen.cli.main import run; run(['--help'])")
    loaded = {name for name in modules if name.startswith("lichen.features.")}
    assert loaded == {f"lichen.features.{name}" for name in features.NAMES}
