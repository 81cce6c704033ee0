"""Reads the address of a public site from the form fields of ``web/https/form.html``.

The pages of ``hosting`` and ``devices`` include these fields. They give the owner's ``domain``, or
a ``name`` to borrow from a ``room`` (a relay server). ``Website.configure`` checks the result.
"""

from msgspec.structs import replace

from lichen.features.https.api import SiteAddress
from lichen.node.interface.page import Visit


def read_site_form(visit: Visit, saved: SiteAddress | None = None) -> SiteAddress:
    """Return the address in a form. What only commands can set is taken from ``saved``.

    That is the port, interface, proxy, certificate files, authority and email. With None, they get
    their defaults.
    """
    saved = saved or SiteAddress()
    domain, name, room = (
        visit.form.get(f"site-{field}", "").strip() for field in ("domain", "name", "room")
    )
    if name and not saved.name:
        # A lent name takes no port, interface or proxy, and a domain's certificate does not fit it.
        saved = SiteAddress(authority=saved.authority, email=saved.email)
    elif (domain, name) != (saved.domain, saved.name):  # the certificate is for the old name
        saved = replace(saved, certificate="", key="")
    return replace(
        saved,
        domain=domain,
        name=name,
        room=room if name else "",  # a domain with a room would be refused
        agrees_to_terms="site-terms" in visit.form,  # a checkbox is sent only if it is ticked
    )
