"""What pictures cost a member, and who gets them. ``bench/photos.py`` counts it in a browser."""

import html
import re

import pytest
from hosts import Street
from sample_photos import stored_photo

from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

PHOTOS = 30
HEADERS_BYTES = 2_000
"""Of a request and its response."""


async def test_a_chat_shows_previews_which_only_their_holder_revalidates(street: Street) -> None:
    bea = await street.join("Bea")
    cem = await street.join("Cem")
    files = {"files": ("photo.jpg", stored_photo())}
    text = (await bea.http.post("/files", data={"private": "1"}, files=files)).json()["markdown"]
    chat = f"/private/{segment_of(bea.member.record.feed)}"
    for number in range(PHOTOS):
        await bea.http.post(chat, data={"text": f"{number} {text}"}, follow_redirects=False)
    page = await bea.http.get(chat, headers={"accept-encoding": "gzip"})
    assert page.headers["cache-control"] == "no-store"
    assert "content-encoding" not in page.headers
    photos = re.findall(r'<a class="photo" href="([^"]+)"[^>]*><img src="([^"]+)"', page.text)
    assert len(photos) == PHOTOS
    whole, small = map(html.unescape, photos[0])

    preview = await bea.http.get(small)
    again_bytes = len(page.content) + PHOTOS * HEADERS_BYTES
    assert again_bytes < 250_000
    assert again_bytes + PHOTOS * len(preview.content) < 2_500_000
    assert len((await bea.http.get(f"{whole}&preview=face")).content) < 10_000

    held = {"if-none-match": f'"other", W/{preview.headers["etag"]}'}
    again = await bea.http.get(small, headers=held)
    assert (again.status_code, again.content) == (304, b"")
    assert preview.headers["cache-control"] == again.headers["cache-control"] == "private, no-cache"
    assert len((await bea.http.get(whole, headers=held)).content) > 300_000

    wrong_key = re.sub("unbox=[^&]+", f"unbox={'A' * 43}%3D.boxs", small)
    assert (await bea.http.get(wrong_key, headers=held)).status_code == 404
    assert (await cem.http.get(small, headers=held)).status_code == 404
    assert (await (await street.phone()).http.get(small, headers=held)).status_code == 401

    face = await bea.http.get(f"/face/{segment_of(cem.member.record.feed)}.svg")
    assert "immutable" in face.headers["cache-control"]
