"""The notices that a host's site adds to the pages of one of its members.

The host runs the member's peer and keeps their key. These notices are about what the host knows and
that peer does not: why the member cannot publish, who else may use their account, and changes of
the host. ``MemberPages`` passes ``member_notices`` to every page.
"""

import asyncio
from collections.abc import Iterator

from lichen.features.hosting.host import Host
from lichen.features.hosting.member import Member
from lichen.features.hosting.site.pairing_notices import ADDED, unseen
from lichen.features.hosting.standby.notices import notices_at
from lichen.features.hosting.standby.successors import Replacement, replacement_of
from lichen.node.interface.home_page import is_home
from lichen.node.interface.notices import Button, Notice, Urgency
from lichen.node.interface.page import OwnVisit
from lichen.node.signing.rules import Reason
from lichen.text.lines import clean_line
from lichen.words import N_

REFUSAL_WATCH = "web.member_refusal"
"""The live query by which an open page learns that the member can publish again."""
_ACCOUNT = "/account"


async def member_notices(host: Host, member: Member, visit: OwnVisit, path: str) -> list[Notice]:
    """Return the notices of a member's page at a path.

    Browsers cache none of these pages, so unlike other notices, these may name a circle.
    """
    replacement = await asyncio.to_thread(replacement_of, visit.service, member.record.feed)
    notices = [*_refusal_notices(member), *_account_notices(member, visit, replacement)]
    if is_home(visit, path):
        notices += _host_notices(host, member, visit)
    # ``notices_at`` adds those about the circle's computers, such as the lack of a standby.
    return notices + notices_at(visit, path)


def _account_notices(
    member: Member, visit: OwnVisit, replacement: Replacement | None
) -> Iterator[Notice]:
    """Yield the signs that somebody else may use the account. The account's page explains them.

    ``replacement`` is set if a circle's steward has admitted another key in the member's place.
    """
    if replacement:
        unnamed = visit.words.gettext("Unnamed circle")
        title = N_(
            "{circle} has admitted you again, with a new identity.",
            # Somebody else chose the name, so it is shortened, and kept from reordering the
            # sentence.
            circle=visit.words.isolate(clean_line(replacement.circle, 60) or unnamed),
        )
        button = Button(N_("What to do"), _ACCOUNT, is_everyday=True)
        yield Notice("replaced", Urgency.STOPS_SENDING, title, button=button, icon="key")
    if unseen(member, visit.device_id):
        button = Button(N_("Was that you?"), _ACCOUNT, is_everyday=True)
        yield Notice("added-browser", Urgency.EXPOSES, ADDED, button=button, icon="phone")


def _refusal_notices(member: Member) -> Iterator[Notice]:
    """Yield why the member's key signs nothing at present, if there is a reason."""
    if (refusal := member.notice()) is None:
        return
    # ``LEFT_ALONE``: the host was away, so the member is asked whether they have used their key
    # elsewhere. The other label is for a member who has to confirm their newest message.
    is_question_of_absence = member.reason() is Reason.LEFT_ALONE
    label = N_("See the question") if is_question_of_absence else N_("Check and confirm")
    yield Notice(
        "must-confirm",
        Urgency.STOPS_SENDING,
        refusal.message,
        refusal.hint,
        # A refusal with a hint is one that the member cannot settle.
        None if refusal.hint else Button(label, "/publishing", is_everyday=True),
        icon="key",
        watch=REFUSAL_WATCH,
    )


def _host_notices(host: Host, member: Member, visit: OwnVisit) -> Iterator[Notice]:
    """Yield the announced end of hosting, and the way to a new address. Both have a deadline."""
    ends_s = host.terms.ends_s
    if ends_s and (hosted := visit.service.settings.hosted):
        title = N_(
            "{host} stops hosting: {time}.", host=hosted.host_name, time=visit.words.moment(ends_s)
        )
        button = Button(N_("Change host"), "/account/move-out", is_everyday=True)
        yield Notice("hosting-ends", Urgency.CANNOT_WAIT, title, button=button, icon="clock")
    # The member visits the Wi-Fi address or a former one, although the host has a public address.
    if public_origin := host.addresses.onward(visit.origin):
        title = N_("There is a new address")
        path = "/new-address"
        # This browser is signed in there already, so a plain link is enough.
        if visit.device_id in member.record.carried:
            title = N_("Back to the address that works from anywhere")
            path = f"{public_origin}/"
        button = Button(N_("Show"), path, is_everyday=True)
        yield Notice("new-address", Urgency.CANNOT_WAIT, title, button=button, icon="network")
