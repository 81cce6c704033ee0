"""A browser without JavaScript at the host's site."""

import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from html.parser import HTMLParser

import httpx
from public_sites import visitor


class Form(dict[str, str]):
    """The hidden fields of a form; ``boxes`` has the names of its checkboxes."""

    def __init__(self, action: str) -> None:
        super().__init__()
        self.action = action
        self.boxes: list[str] = []


class _Forms(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.found: list[Form] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        values = {name: value or "" for name, value in attrs}
        if tag == "form":
            self.found.append(Form(values.get("action", "")))
        elif tag == "input" and self.found and values.get("type") == "hidden":
            self.found[-1][values["name"]] = values.get("value", "")
        elif tag == "input" and self.found and values.get("type") == "checkbox":
            self.found[-1].boxes.append(values.get("name", ""))


def form_in(page: httpx.Response, action: str) -> Form | None:
    parser = _Forms()
    parser.feed(page.text)
    return next((form for form in parser.found if form.action == action), None)


@asynccontextmanager
async def open_phone(origin: str, cookies: httpx.Cookies) -> AsyncIterator[httpx.AsyncClient]:
    """Yield a browser that keeps its cookies in ``cookies``, and follows no redirect."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    async with visitor(origin, context) as phone:
        phone.headers["origin"] = origin
        phone.cookies = cookies.jar
        yield phone
