"""The databases of a host's members have small pages. ``test_hosting.py`` writes to them."""

from pathlib import Path

import pytest
from releases import Release, since

from lichen.feed.formats.classic import ClassicFormat
from lichen.store.maintenance.check import Check
from lichen.store.maintenance.report import Depth
from lichen.store.verification.signatures import SignatureThreads

pytestmark = pytest.mark.slow


DATABASES = ("log.db", "local.db", "views.db", "private.db")


@pytest.mark.parametrize("release", since("f2fa3fa7"), ids=str)
def test_the_members_folders_are_whole(release: Release, tmp_path: Path) -> None:
    counts = []
    for folder in release.unpack("data", tmp_path).glob("hana/hosting/members/*"):
        headers = [(folder / name).read_bytes()[:100] for name in DATABASES]
        assert {int.from_bytes(header[16:18]) for header in headers} == {1024}
        formats = {"classic": ClassicFormat()}
        check = Check(folder, formats, SignatureThreads(0), Depth.FULL, has_blobs=True)
        list(check.run())
        assert not check.report.damages
        counts.append(check.report.messages)
    # Of the four, Ida and Jon are active, and have all messages of the street.
    assert len(counts) == 4
    assert sorted(counts)[-2:] == [sum(release.ids["street_clock"].values())] * 2
