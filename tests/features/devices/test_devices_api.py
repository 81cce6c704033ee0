"""The typed methods take what released programs send, and refuse what could mislead."""

from typing import Any

import pytest

from lichen.features.devices import api
from lichen.node.errors import ApiError


@pytest.mark.parametrize("settings", [{"interface": "127.0.0.1"}, {"host": None}, {"port": -1}])
def test_a_wrong_setting_does_not_become_its_default(settings: Any) -> None:
    with pytest.raises(ApiError, match="An option is not valid"):
        api.SetListener.parse([settings])


def test_numbers_and_texts_are_interchangeable() -> None:
    assert api.SetListener.parse([{"port": "8992"}]).port == 8992
    assert api.ConfirmDevice.parse([4711]).number == "4711"
    assert api.RevokeDevice.parse([12345678]).device == "12345678"


def test_only_false_ends_a_pairing() -> None:
    assert api.ConfirmDevice(number=False).to_args() == [False]
    assert api.ConfirmDevice.parse([False]).number is False
    for other in (None, 0, "", "false"):
        assert api.ConfirmDevice.parse([other]).number is not False


def test_every_setting_can_be_set() -> None:
    assert api.SetListener.__struct_fields__ == api.ListenerSettings.__struct_fields__
