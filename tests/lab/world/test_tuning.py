"""Huge pages: which memory is moved, and that garbage collection is restored afterwards."""

import gc
from pathlib import Path
from unittest.mock import Mock, call

import pytest

from lichen.lab.world import tuning
from lichen.lab.world.tuning import (
    HUGE_BYTES,
    find_regions,
    no_collections,
    rare_collections,
    use_huge_pages,
)

MAPS = """\
00400000-00a00000 r-xp 00000000 fd:00 131 /usr/bin/python3.11
00c00000-01000000 rw-p 00600000 fd:00 131 /usr/bin/python3.11
01100000-01900000 rw-p 00000000 00:00 0 [heap]
7f0000000000-7f0000100000 rw-p 00000000 00:00 0
7f0000200000-7f0000600000 rw-p 00000000 00:00 0
7f0000600000-7f0000800000 ---p 00000000 00:00 0
7f0000900000-7f0000d00000 rw-s 00000000 00:01 7 /dev/zero (deleted)
7ffc00000000-7ffc00400000 rw-p 00000000 00:00 0 [stack]
"""


def test_only_whole_pages_of_private_memory_are_moved() -> None:
    assert find_regions(MAPS) == [(0x1200000, 3 * HUGE_BYTES), (0x7F0000200000, 2 * HUGE_BYTES)]
    assert find_regions("") == []


def test_only_what_the_system_moves_is_counted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    madvise = Mock(side_effect=[-1, 0])
    monkeypatch.setattr(tuning.ctypes, "CDLL", lambda _name: Mock(madvise=madvise))
    monkeypatch.setattr(tuning, "_MAPS", tmp_path / "maps")
    assert use_huge_pages() == 0, "a system without this file"
    (tmp_path / "maps").write_text(MAPS)
    assert use_huge_pages() == 2 * HUGE_BYTES
    assert madvise.mock_calls == [call(*region, 25) for region in find_regions(MAPS)]


def test_moving_memory_changes_nothing_in_it() -> None:
    blocks = [bytes([number % 256]) * 4096 for number in range(2000)]
    use_huge_pages()
    assert all(block == bytes([number % 256]) * 4096 for number, block in enumerate(blocks))


def test_what_is_made_meanwhile_is_collected_when_the_world_ends() -> None:
    class Node:
        other: Node

    gc.collect()
    before = gc.get_freeze_count()
    with rare_collections():
        with no_collections():
            assert not gc.isenabled()
            first = Node()
            second = Node()
            first.other = second
            second.other = first
        assert gc.isenabled()
        assert gc.get_freeze_count() > before
    assert gc.get_freeze_count() == 0
    assert gc.is_tracked(first)
