"""The cookies that a release has given to Anna's browser and to her paired devices."""

import paired_phone
import pytest
from releases import Release, since
from replay import Machine

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("release", since("d883760c"), ids=str)
def test_browsers_stay_signed_in_unless_they_were_revoked(
    release: Release, machine: Machine
) -> None:
    ids = release.ids
    with machine.peer("anna") as anna:
        assert anna.http.get("/write").status_code == 401
        assert anna.http.get("/write", headers={"cookie": ids["session"]}).status_code == 200
        cookies = [ids[device] for device in ("phone", "tablet", "sold_phone")]
        responses = [paired_phone.request(anna, "/guide", cookie) for cookie in cookies]
    assert [response.status_code for response in responses] == [200, 200, 401]
