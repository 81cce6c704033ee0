"""Welcome on a paired device."""

from typing import Any


def test_recovery_is_offered_only_on_the_computer(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        phone = await phones.paired(site)
        for is_guarded in (False, True):
            site.service.shell.is_guarded = is_guarded
            assert 'href="/recovery/' in (await site.get("/welcome")).text
            for path in ("/welcome", "/settings"):
                assert "/recovery" not in (await phone.get(path)).text

    visit(scene)
