"""The notices that a host's site has for one of its members."""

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
_ACCOUNT = "/account"


async def member_notices(host: Host, member: Member, visit: OwnVisit, path: str) -> list[Notice]:
    """Return the notices of a member's page at a path. Browsers cache none of these pages."""
    replacement = await asyncio.to_thread(replacement_of, visit.service, member.record.feed)
    notices = [*_about_refusal(member), *_about_account(member, visit, replacement)]
    if is_home(visit, path):
        notices += _about_host(host, member, visit)
    return notices + notices_at(visit, path)


def _about_account(
    member: Member, visit: OwnVisit, replacement: Replacement | None
) -> Iterator[Notice]:
    """Yield the signs that somebody else may use the account. Its page has the answers."""
    if replacement:
        unnamed = visit.words.gettext("Unnamed circle")
        title = N_(
            "{circle} has admitted you again, with a new identity.",
            circle=visit.words.isolate(clean_line(replacement.circle, 60) or unnamed),
        )
        button = Button(N_("What to do"), _ACCOUNT, is_everyday=True)
        yield Notice("replaced", Urgency.STOPS_SENDING, title, button=button, icon="key")
    if unseen(member, visit.device_id):
        button = Button(N_("Was that you?"), _ACCOUNT, is_everyday=True)
        yield Notice("added-browser", Urgency.EXPOSES, ADDED, button=button, icon="phone")


def _about_refusal(member: Member) -> Iterator[Notice]:
    if (refusal := member.notice()) is None:
        return
    is_asked = member.reason() is Reason.LEFT_ALONE
    label = N_("See the question") if is_asked else N_("Check and confirm")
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


def _about_host(host: Host, member: Member, visit: OwnVisit) -> Iterator[Notice]:
    """Yield the end of hosting, and the way to a new address. Both have a deadline."""
    if (ends_s := host.terms.ends_s) and (hosted := visit.service.settings.hosted):
        title = N_(
            "{host} stops hosting: {time}.", host=hosted.host_name, time=visit.words.moment(ends_s)
        )
        button = Button(N_("Change host"), "/account/move-out", is_everyday=True)
        yield Notice("hosting-ends", Urgency.CANNOT_WAIT, title, button=button, icon="clock")
    if onward := host.addresses.onward(visit.origin):
        title = N_("There is a new address")
        path = "/new-address"
        if visit.device_id in member.record.carried:
            title = N_("Back to the address that works from anywhere")
            path = f"{onward}/"
        button = Button(N_("Show"), path, is_everyday=True)
        yield Notice("new-address", Urgency.CANNOT_WAIT, title, button=button, icon="network")
