"""Names that Windows forbids."""

from pathlib import Path

import pytest

from lichen.cli.files import atomic_file
from lichen.node.errors import ApiError
from lichen.system import features
from lichen.text.file_names import portable_name


@pytest.mark.parametrize(
    ("name", "allowed"),
    [
        ("CON", "_CON"),
        ("nul .tar.gz", "_nul .tar.gz"),
        ("Com1.txt", "_Com1.txt"),
        ("a:b", "a_b"),
        ('../"what?"', "..__what__"),
        ("minutes.", "minutes_"),
        ("Conference Zoë.pdf", "Conference Zoë.pdf"),
    ],
)
def test_a_name_is_made_portable(name: str, allowed: str) -> None:
    assert (portable_name(name), portable_name(allowed)) == (allowed, allowed)


def test_a_typed_name_is_refused_where_it_is_reserved(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(features, "RESERVES_NAMES", True)
    with pytest.raises(ApiError, match="name xa:b") as raised, atomic_file(tmp_path / "xa:b"):
        pass
    assert "xa_b" in raised.value.hint
    assert not [*tmp_path.iterdir()]
