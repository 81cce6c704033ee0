"""The page ``/names?id=ID``: who calls a feed, message or blob what, and forms to name it.

The owner can give that *subject* a public name, and a private one that is encrypted to themselves.
The page saves no draft, because this app's drafts are not encrypted.
"""

from urllib.parse import urlencode

from lichen.apps.social.api import SetPrivateName, SetProfile
from lichen.apps.social.names import (
    USERS_MAX,
    all_names,
    parse_subject,
    set_private_name,
    set_profile,
)
from lichen.apps.social.publish import is_private_message
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_feed_id
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Page, Shown, Visit
from lichen.words import N_


async def show_names(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show who uses which name for a subject, and the forms to give one.

    After an ``error``, the forms keep what was typed.
    """
    subject = _subject(visit)
    names = await all_names(visit.peer, subject)
    feeds = {feed for name in names for feed in name.by[:USERS_MAX]}
    # The source of the owner's private name is "private", and that of their public one "mine".
    name_by_source = {name.source: name.text for name in names}
    return Shown(
        "social/names.html",
        {
            "subject": subject,
            "names": names,
            "users_max": USERS_MAX,
            "private": visit.form.get("private", name_by_source.get("private", "")),
            "public": visit.form.get("public", name_by_source.get("mine", "")),
            "is_secret": is_private_message(visit.peer, subject),
            "fault": error,
            "faces": await visit.peer.faces(feeds | {subject} if is_feed_id(subject) else feeds),
        },
        400 if error else 200,
    )


async def give_name(visit: Visit) -> Answer:
    """Give a subject a private or a public name; an empty field removes it."""
    subject = _subject(visit)
    # A private message gets no public name, so a form with only that field is refused below.
    is_private = "private" in visit.form or is_private_message(visit.peer, subject)
    field = "private" if is_private else "public"
    if field not in visit.form:
        raise ApiError("usage", N_("This form could not be read."))
    name = visit.form[field].strip() or None
    try:
        # Both methods declare this lock, which a direct call has to take itself.
        async with visit.peer.lock(SetProfile.LOCK):
            if field == "private":
                await set_private_name(visit.peer, SetPrivateName(subject, name))
            else:
                await set_profile(visit.peer, SetProfile(subject, name))
    except ApiError as error:
        return await show_names(visit, error)
    return Moved(f"/names?{urlencode({'id': subject})}")


def _subject(visit: Visit) -> str:
    """Return the id in ``?id``, which may have been pasted; by default the owner's."""
    return parse_subject(clean_pasted(visit.query.get("id", visit.peer.id)))


NAMING_PAGES = (Page("/names", show_names), Page("/names", give_name, "POST"))
