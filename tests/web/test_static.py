"""Static files: compression, and the service worker."""

import re
from typing import Any


def test_text_files_are_compressed_for_browsers_that_accept_it(visit: Any) -> None:
    async def scene(site: Any) -> None:
        folder = re.findall(r"/static/\w+", (await site.get("/settings")).text)[0]
        plain, refused, packed = [
            await site.get(f"{folder}/lichen.css", {"accept-encoding": encodings})
            for encodings in ("identity", "br, gzip;q=0", "gzip;q=0.5, br")
        ]
        assert plain.content == refused.content == packed.content
        assert "content-encoding" not in {*plain.headers, *refused.headers}
        assert int(packed.headers["content-length"]) < len(plain.content) / 3
        assert packed.headers["vary"] == "accept-encoding"
        assert "content-encoding" not in (await site.get(f"{folder}/icon-192.png")).headers
        site.browser.cookies.clear()
        assert (await site.get(f"{folder}/worker.js")).headers["service-worker-allowed"] == "/"

    visit(scene)
