"""Plays the common beginning of many tests once, and gives each test a copy of its peers.

A *scene* is any object that holds peers of ``lichen.sdk.testing``, and plain values such as ids.
Its copy holds peers that were restarted from copies of the data folders. At the full size nothing
is shared: each test plays the beginning itself, and its peers are not restarted.
"""

import asyncio
import copy
import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp
from typing import Any, NamedTuple

import apsw
import reuse

from lichen.node.runtime.home import Home
from lichen.sdk.testing import RunningPeer, _apps_with, _Network, peers
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.origin import forget_origin


class _Saved(NamedTuple):
    """A scene whose peers have stopped, and a folder with a data folder for each, by its number."""

    scene: Any
    stopped_peers: list[RunningPeer]
    folder: Path


@contextmanager
def shared_scene[Scene](count: int, begin: Callable[[list[RunningPeer]], Scene]) -> Iterator[Scene]:
    """Run ``count`` peers, and yield the scene that ``begin`` has made of them."""
    if reuse.FOLDER not in os.environ:
        with peers(count) as running:
            yield begin(running)
        return
    saved = _play_and_save(count, begin)
    with TemporaryDirectory(prefix="lichen-") as folder, asyncio.Runner() as runner:
        shutil.copytree(saved.folder, folder, dirs_exist_ok=True)
        homes = [Home(Path(folder, str(number))) for number in range(count)]
        network = _Network(runner, saved.stopped_peers[0]._network.key)
        try:
            running = runner.run(network.open(homes, _apps_with(())))
            runner.run(network.connect_all())
            substitutes = dict(zip(map(id, saved.stopped_peers), running, strict=True))
            yield copy.deepcopy(saved.scene, substitutes)
        finally:
            runner.run(network.opened.aclose())


@cache
def _play_and_save(count: int, begin: Callable[[list[RunningPeer]], object]) -> _Saved:
    folder = Path(mkdtemp(dir=os.environ[reuse.FOLDER]))
    with peers(count) as running:
        scene = begin(running)
        data_folders = [peer._service.home.directory for peer in running]
        network = running[0]._network
        network._runner.run(network.opened.aclose())
        for number, data_folder in enumerate(data_folders):
            _save(data_folder, folder / str(number))
    return _Saved(scene, running, folder)


def _save(data_folder: Path, target: Path) -> None:
    """Copy the folder of a stopped peer, so that copies of it may publish and dial no old port."""
    shutil.copytree(data_folder, target)
    forget_origin(target / LOCAL_FILE)
    with closing(apsw.Connection(str(target / LOCAL_FILE))) as db:
        db.execute("DELETE FROM addresses")
