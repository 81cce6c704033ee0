"""Short friend links: a room stores the full link encrypted, and the short one holds its secret.

The secret is a hash of the full link, so a room that has learnt it still cannot exchange the link.
docs/reference/messages.md describes the format.
"""

import re
from base64 import b32encode, b64decode, b64encode
from contextlib import suppress
from hashlib import blake2b

import msgspec
from nacl.bindings import crypto_secretbox_easy, crypto_secretbox_open_easy
from nacl.exceptions import CryptoError

from lichen.feed.links import base32_readings, drop_invisible, plain_host, plain_link
from lichen.feed.message import FeedId

PATH = "/join/me"
"""The path of the room's page for short links. It has an inner slash, so it is no alias."""
FEATURE = "shortLinks"
"""What ``room.metadata`` lists if the room stores links."""
SECRET_CHARACTERS = 26
"""130 bits in base32, which has no character that a messenger reads as markup or punctuation."""
CHECK_CHARACTERS = 2
"""The length of the checksum after a secret.

The checksum tells a complete secret from one that was cut off and runs into the next word.
"""

_NONCE = bytes(24)  # a key encrypts one text only
_find_links = re.compile(
    r"(https?://)([\w.:\[\]-]{1,260})/+join/+me(?=(.{0,600}))", re.IGNORECASE | re.ASCII
).finditer
_match_secret = re.compile(
    rf"/*(?:[?&][^#]*)?#([a-z0-8]{{{SECRET_CHARACTERS + CHECK_CHARACTERS}}})"
).match
_find_site_link = re.compile(
    r"(?<![\w.-])([a-z0-9][a-z0-9.-]{0,253}(?::[0-9]{1,5})?)/+join/+((?:[a-z0-8]-?){12})(?![a-z0-9])"
).search
_match_site_name = re.compile(
    r"[\"'<]?((?:[a-z0-9-]{1,63}\.){1,9}[a-z][a-z0-9-]{1,62}(?::[0-9]{1,5})?)/?[\"'>.]?"
).fullmatch
_drop_breaks = re.compile(r"[\s>]+|%20").sub


class ShortLink(msgspec.Struct, frozen=True):
    """The origin of a room's website, and the secret; that is empty if it was damaged."""

    website: str
    secret: str

    @property
    def text(self) -> str:
        """Return the link as it is sent."""
        return f"{self.website}{PATH}#{self.secret}{_check_of(self.secret)}"

    @property
    def key(self) -> str:
        """Return the name under which the room stores the full link."""
        return _hash("name", self.secret).hex()

    def unbox(self, box: str) -> str:
        """Return the full link; empty if the box is not the one that the secret was made for."""
        with suppress(CryptoError, ValueError):
            key = _hash("box", self.secret)
            full = crypto_secretbox_open_easy(b64decode(box), _NONCE, key).decode()
            return full if _secret_of(full) == self.secret else ""
        return ""


class SiteLink(ShortLink, frozen=True):
    """The origin of a host's site, and the secret of its poster. A member needs no secret."""

    @property
    def text(self) -> str:
        """Return the link as it is printed."""
        return f"{self.website}/join/{self.secret}" if self.secret else self.website


def find_site_link(text: str) -> SiteLink | None:
    """Return the link of a host's poster in a text. The site corrects misread characters."""
    # Word by word first: without "https://", a word before the link would become part of its name.
    for candidate in (*text.split(), text):
        if match := _find_site_link(plain_link(candidate).lower()):
            return SiteLink(f"https://{plain_host(match[1])}", match[2].replace("-", ""))
    return None


def parse_site_name(text: str) -> SiteLink | None:
    """Return the site that a text names, if it is a host name and nothing else."""
    match = _match_site_name(drop_invisible(text).strip().lower())
    return SiteLink(f"https://{plain_host(match[1])}", "") if match else None


def box_link(full: str) -> tuple[str, str]:
    """Return the secret and the box of a full link. Its random seed makes the secret random."""
    secret = _secret_of(full)
    box = crypto_secretbox_easy(full.encode(), _NONCE, _hash("box", secret))
    return secret, b64encode(box).decode()


def find_short_link(text: str) -> ShortLink | None:
    """Return the short link in a text, even if it is wrapped; a complete one comes first."""
    damaged = None
    if "://" not in text:  # as it is typed from a poster
        text = f"https://{text}"
    for match in _find_links(_drop_breaks("", drop_invisible(text))):
        website = match[1].lower() + plain_host(match[2])
        typed = _match_secret(plain_link(match[3]).lower())
        for reading in base32_readings(typed[1]) if typed else ():
            secret = reading[:SECRET_CHARACTERS]
            if reading == secret + _check_of(secret):
                return ShortLink(website, secret)
        # An alias or an invite may be followed by words that only look like the path.
        if PATH in text.lower() or typed:
            damaged = ShortLink(website, "")
    return damaged


def commitment_to(nonce: str) -> str:
    """Return what a newcomer sends before the inviter chooses the other nonce."""
    return _hash("commitment", nonce).hex()


def code_of(inviter: FeedId, newcomer: FeedId, inviters_nonce: str, newcomers_nonce: str) -> str:
    """Return the six digits that both people compare. Neither side can choose them."""
    digest = _hash("code", f"{inviter} {newcomer} {inviters_nonce} {newcomers_nonce}")
    return parse_code(f"{int.from_bytes(digest) % 10**6:06}")


def parse_code(text: str) -> str:
    """Return a code as it is shown, from digits of any script with anything between them."""
    digits = "".join(str(int(char)) for char in text if char.isdecimal())
    return f"{digits[:3]}-{digits[3:]}"


def _secret_of(full: str) -> str:
    return b32encode(_hash("secret", full)).decode().lower()[:SECRET_CHARACTERS]


def _check_of(secret: str) -> str:
    return b32encode(_hash("check", secret)).decode().lower()[:CHECK_CHARACTERS]


def _hash(purpose: str, text: str) -> bytes:
    data = text.encode("utf-8", "surrogatepass")
    return blake2b(data, digest_size=32, person=purpose.encode()).digest()
