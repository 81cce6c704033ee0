"""Reads the notices of Home as a person does: on Home, and in the checklist if Home leads there."""

from typing import Protocol

import httpx
from hosts import text_of

CHECKLIST = "/checklist"


class Browser(Protocol):
    async def get(self, url: str, /) -> httpx.Response: ...


async def told_on_home(browser: Browser) -> str:
    """Return the text of Home, followed by that of the checklist if Home links to it."""
    home = await browser.get("/")
    if f'href="{CHECKLIST}"' not in home.text:
        return text_of(home)
    return f"{text_of(home)} {text_of(await browser.get(CHECKLIST))}"
