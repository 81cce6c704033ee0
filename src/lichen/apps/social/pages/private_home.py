"""Home while the setting "Public network" is off: the page of a circle, or the way into one.

``threads.show_home`` calls this instead of showing public posts. Other apps supply the content: one
has a ``home_page`` if the owner is in a private circle, and each may add a section, a *part*.
"""

from lichen.appkit.home import home_page
from lichen.sdk import JsonValue
from lichen.sdk.web import Answer, Shown, Visit, digest_of, faces_in, home_parts


async def show_private_home(visit: Visit) -> Answer:
    """Show an app's ``home_page`` with all the parts; without one, the invitations nearby."""
    parts = await home_parts(visit)
    page = await home_page(visit)
    if page is None:
        invitations = await visit.peer.nearby_invitations()
        page = Shown("social/private_home.html", template_only={"invitations": invitations})
    faces = await visit.peer.faces(faces_in(parts))
    # A face is a name and picture. The page's own faces win over those for the parts.
    if isinstance(page_faces := page.data.get("faces"), dict):
        faces |= page_faces
    data = {
        **page.data,
        "home_parts": parts,
        "home_version": _version_of(parts),
        "faces": faces,
    }
    return Shown(page.template, data, is_private=True, template_only=page.template_only)


async def watch_parts(visit: Visit) -> JsonValue:
    """Return a version of the parts. The open page repeats this, and reloads when it changes."""
    return {"version": _version_of(await home_parts(visit))}


def _version_of(parts: list[Shown]) -> str:
    return digest_of([part.data.get("version") for part in parts])
