"""The settings and the state of a public site, as parts of other features' requests.

The features ``hosting`` and ``devices`` each have such a site. It is at the owner's own domain, or
at a name that a room (a relay server) lends and forwards. ``address.check_address`` refuses fields
that do not fit together. The docstrings of the fields go into the API reference.
"""

from typing import Annotated

import msgspec

from lichen.api.requests import Number, Record
from lichen.node.errors import ApiError
from lichen.node.interface.requests import Json, PathToRead
from lichen.words import parse_phrase

LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory"
LETS_ENCRYPT_TERMS = "https://letsencrypt.org/repository/"

Port = Annotated[int, msgspec.Meta(ge=0, le=65535)]


class SiteAddress(Record, frozen=True, forbid_unknown_fields=True):
    """Where browsers find a site, and where its certificate comes from."""

    domain: str = ""
    """Your own name that leads to this computer, with ``:PORT`` unless browsers use 443."""
    name: str = ""
    """Instead of a domain: the first part of a name that a room lends."""
    room: str = ""
    """The id or host of that room. Empty: the joined one that lends names."""
    interface: str = ""
    """The IP address to listen on. Empty: the one on which the peer listens."""
    port: Port = 0
    """The port to listen on. 0: the one that browsers use."""
    certificate: PathToRead = ""
    """A PEM file. Empty: the certificate is obtained from ``authority``."""
    key: PathToRead = ""
    """The PEM file with the key of ``certificate``. Empty: the key is in the same file."""
    is_proxied: bool = False
    """A reverse proxy provides HTTPS, and the site speaks plain HTTP on loopback."""
    authority: str = LETS_ENCRYPT
    """The URL of the certificate authority's ACME directory."""
    email: str = ""
    """A contact, if the authority requires one. Expect no notice of expiry."""
    agrees_to_terms: bool = False
    """The owner agrees to the authority's terms."""

    @property
    def uses_authority(self) -> bool:
        """Return whether Lichen obtains the certificate."""
        return not self.certificate and not self.is_proxied

    @property
    def terms_url(self) -> str:
        """Return where the terms are. The directory of another authority links to them."""
        return LETS_ENCRYPT_TERMS if self.authority == LETS_ENCRYPT else self.authority


class SiteStatus(Record, frozen=True):
    """The state of a public site."""

    origin: str = ""
    """The site's address, ``https://HOST[:PORT]``. Empty if there is no site."""
    is_open: bool = False
    """The site accepts visitors, with a certificate that has not expired."""
    expires_s: Number | None = None
    """When the certificate expires, in Unix time. Null if Lichen has none, as behind a proxy."""
    problem: str | None = None
    """Why the site is not open, or what is wrong with its certificate, in English."""
    remedy: str | None = None
    """What to do about the problem, in English."""
    problem_phrase: Json = None
    """The problem in a form that can be translated."""
    remedy_phrase: Json = None
    """The remedy in a form that can be translated."""

    @property
    def error(self) -> ApiError | None:
        """Return the problem and its remedy, ready to be translated; None without a problem."""
        if self.problem is None:
            return None
        remedy = parse_phrase(self.remedy_phrase) or self.remedy or ""
        return ApiError("failed", parse_phrase(self.problem_phrase) or self.problem, remedy)
