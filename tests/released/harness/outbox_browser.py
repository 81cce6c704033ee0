"""A real browser at a peer's own pages, and the content of its outbox as JSON.

A browser's profile fits only its own version, so the rows of the outbox's IndexedDB are saved
instead. They stay encrypted, as ``outbox_database.js`` describes them.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from chromium import find_browser
from playwright.sync_api import Page, sync_playwright
from replay import WAIT_S_MAX, Peer

FLAGS = ("--disable-background-networking", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*")
PRELUDE = """
  const resultOf = (request) => new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
  const names = ["items", "files", "notes"];
  const opening = indexedDB.open("outbox", 1);
  opening.onupgradeneeded = () => names.forEach((name) => opening.result.createObjectStore(name));
  const database = await resultOf(opening);
  const table = (name) => database.transaction(name, "readwrite").objectStore(name);
"""
READ = """
  const tables = {};
  for (const name of names) {
    const rows = table(name);
    const [keys, values] = await Promise.all([rows.getAllKeys(), rows.getAll()].map(resultOf));
    tables[name] = keys.map((key, index) => [key, values[index]]);
  }
  return JSON.stringify(tables, (_, value) => {
    if (value instanceof CryptoKey) return { cryptoKey: true };
    if (value instanceof ArrayBuffer) return { buffer: [...new Uint8Array(value)] };
    return value instanceof Uint8Array ? { bytes: [...value] } : value;
  });
"""
WRITE = """
  const bytes = Uint8Array.from(saved.key.match(/../g), (hex) => parseInt(hex, 16));
  const key = await crypto.subtle.importKey("raw", bytes, "AES-GCM", false, ["encrypt", "decrypt"]);
  const tables = JSON.parse(saved.tables, (_, value) => {
    if (value?.cryptoKey) return key;
    if (value?.buffer) return Uint8Array.from(value.buffer).buffer;
    return value?.bytes ? Uint8Array.from(value.bytes) : value;
  });
  for (const name of names) {
    for (const [id, row] of tables[name]) await resultOf(table(name).put(row, id));
  }
"""


@contextmanager
def signed_in_page(peer: Peer) -> Iterator[Page]:
    """Open a new browser with the peer's clock, and the cookie of ``Peer.sign_in``."""
    origin = peer.started["origin"]
    shift_ms = round(1000 * float(peer.machine.environment["RELEASED_SHIFT_S"]))
    with (
        sync_playwright() as playwright,
        playwright.chromium.launch(executable_path=find_browser(), args=FLAGS) as browser,
    ):
        context = browser.new_context(base_url=origin, service_workers="block", locale="en-GB")
        context.set_default_timeout(WAIT_S_MAX * 1000)
        context.add_init_script(f"{{ const now = Date.now; Date.now = () => now() + {shift_ms} }}")
        cookies = peer.http.cookies.items()
        context.add_cookies(
            [{"name": name, "value": value, "url": origin} for name, value in cookies]
        )
        yield context.new_page()


def _evaluate(page: Page, body: str, saved: object = None) -> Any:
    return page.evaluate(f"async (saved) => {{ {PRELUDE} {body} }}", saved)


def read_outbox(page: Page) -> str:
    """Return all rows. A browser does not give out its key, so a mark stands for that."""
    return _evaluate(page, READ)


def write_outbox(page: Page, tables: str, key: str) -> None:
    """Fill a new browser with what ``read_outbox`` returned. ``key`` is in hexadecimal."""
    page.goto("/-/health")  # this page has no scripts
    _evaluate(page, WRITE, {"tables": tables, "key": key})


def count_items(page: Page) -> int:
    return _evaluate(page, 'return resultOf(table("items").count());')
