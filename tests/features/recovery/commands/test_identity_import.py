"""``lichen identity import`` with secret files that others can read."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from access import expose, has_mode

from lichen.cli.exits import Exit
from lichen.feed.identity import encode_secret_file, generate_identity

ME = generate_identity(b"s" * 32)


@pytest.mark.parametrize(("mode", "is_exposed"), [(0o777, True), (0o444, True), (0o600, False)])
def test_a_secret_that_others_can_read_is_imported_with_a_warning(
    lichen: Callable[..., Any], tmp_path: Path, mode: int, is_exposed: bool
) -> None:
    secret = tmp_path / "secret"
    home = tmp_path / "home"
    secret.write_text(encode_secret_file(ME))
    secret.chmod(mode)
    if is_exposed:
        expose(secret, mode)
    changed_ns = secret.stat().st_ctime_ns
    ended = lichen("--home", str(home), "identity", "import", str(secret))
    assert (ended.code, ended.out.strip()) == (Exit.DONE, ME.id)
    assert ("can be read by other users" in ended.err) == is_exposed
    assert has_mode(home / "secret", 0o400)
    assert secret.stat().st_ctime_ns == changed_ns
