"""Reads the form whose fields are in ``web/https/form.html``."""

from msgspec.structs import replace

from lichen.features.https.api import SiteAddress
from lichen.node.interface.page import Visit


def read_site_form(visit: Visit, saved: SiteAddress | None = None) -> SiteAddress:
    """Return the address in a form. What only commands can set is taken from ``saved``."""
    saved = saved or SiteAddress()
    domain, name, room = (
        visit.form.get(f"site-{each}", "").strip() for each in ("domain", "name", "room")
    )
    if name and not saved.name:  # the others are settings of a domain
        saved = SiteAddress(authority=saved.authority, email=saved.email)
    elif (domain, name) != (saved.domain, saved.name):  # the files are for the old name
        saved = replace(saved, certificate="", key="")
    return replace(
        saved,
        domain=domain,
        name=name,
        room=room if name else "",
        agrees_to_terms="site-terms" in visit.form,
    )
