"""The owner of the laptop has chosen "Remind me in a week" in the checklist."""

import pytest
from releases import Release, since
from replay import Machine

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("days", "is_due"), [(6, False), (8, True)])
@pytest.mark.parametrize("release", since("f2fa3fa7"), ids=str)
def test_a_notice_stays_put_off_for_a_week(
    release: Release, machine: Machine, days: int, *, is_due: bool
) -> None:
    (key,) = release.ids["put_off"]
    machine.set_clock(later_s=days * 86_400)
    with machine.peer("laptop") as laptop:
        laptop.sign_in()
        checklist = laptop.http.get("/checklist").raise_for_status().text
    assert (key in checklist) == is_due
