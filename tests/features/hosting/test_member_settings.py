"""A hosted member reaches their own settings from the list, and none of the host's."""

import pytest
from hosts import Street
from settings_walk import ON_EVERY_DEVICE, WITH_PUBLIC_NETWORK, reachable_controls

pytestmark = [pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

OF_MEMBERS = {"/account", "/account/words", "/account/pair/new", "/leave", "keep pages"}


async def test_every_setting_is_reachable(street: Street) -> None:
    bea = await street.join("Bea")
    assert (ON_EVERY_DEVICE | OF_MEMBERS) - await reachable_controls(bea.http.get) == set()
    await bea.sends("/settings/public-network", on="yes")
    controls = await reachable_controls(bea.http.get)
    assert (ON_EVERY_DEVICE | OF_MEMBERS | WITH_PUBLIC_NETWORK) - controls == set()
    for path in ("/settings/privacy", "/settings/storage", "/settings/quit"):
        assert (await bea.http.get(path)).status_code == 404
