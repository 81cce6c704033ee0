"""A slip in a call never makes a token that lasts longer than was meant."""

from typing import Any

import pytest

from lichen.features.tokens.api import CreateToken, NewToken
from lichen.node.errors import ApiError


@pytest.mark.parametrize("slip", [{"second": 60}, {"seconds": "60"}, {"expires": None}])
def test_unknown_members_and_other_types_are_refused(slip: Any) -> None:
    with pytest.raises(ApiError, match=next(iter(slip))):
        CreateToken.parse([{"name": "reader", **slip}])


def test_a_traceback_would_not_show_the_secret() -> None:
    token = NewToken("reader", ("read",), 0, None, is_expired=False, token="lichen_" + "secret")
    assert "secret" not in repr(token)
