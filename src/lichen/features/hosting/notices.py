"""What the web app tells a host's owner: phones are cut off, backups fail, or a member waits.

A host runs its members' peers, which their phones reach at its public or Wi-Fi address. Links lead
to the *main* one of those. The *hold* is a pause in signing until the owner answers a question.

The feature's ``notices`` hook calls ``page_notices`` for each page of the owner. A notice has a
name, an urgency, a title and perhaps a text. ``web/notices/rules.py`` decides by the urgency which
one becomes a banner. They name no member, since browsers cache Home. ``problems.py`` reports much
the same to ``health`` and ``doctor``.
"""

from collections.abc import Iterator

from lichen.features.hosting import paths
from lichen.features.hosting.host import NO_ADDRESS, Host
from lichen.features.hosting.moving_away import asks_to_delete
from lichen.features.hosting.newcomers import poster_warnings, seats_warning
from lichen.features.hosting.problems import (
    DISK_FULL,
    PHONES_CUT_OFF,
    backup_problem,
    hosts_left_behind,
    untried_warning,
)
from lichen.features.hosting.words_requests import open_request
from lichen.features.recovery.backup_failure import BACKUPS_PATH, NOT_BACKED_UP, BackupFailure
from lichen.node.interface.home_page import is_home
from lichen.node.interface.notices import Button, Notice, Urgency
from lichen.node.interface.page import OwnVisit
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.service import Service
from lichen.node.signing.status import awaits_confirmation
from lichen.words import N_

_TO_HOSTING = Button(N_("Hosting"), paths.HOSTING)
_CHECK_WIFI = Button(N_("Check the Wi-Fi"), paths.WIFI)
_UNREACHABLE = N_("Your neighbours' phones cannot reach your computer")


def page_notices(visit: OwnVisit, path: str) -> Iterator[Notice]:
    """Yield the notices for the page at ``path``.

    Every page tells of a hold. A poster's page adds what keeps newcomers out, and Home has all.
    """
    host = Host.of(visit.service)
    hold_problem = host.hold.problem
    if hold_problem and not _has_earlier_step(visit, path):
        button = Button(N_("See the question"), paths.QUESTION)
        yield Notice("hold", Urgency.STOPS_SENDING, hold_problem.message, button=button)
    if is_superseded(visit.service):
        return
    is_on_home = is_home(visit, path)
    if is_on_home or path.endswith(("/poster", "/poster/print")):
        yield from _about_addresses(host)
        if warning := seats_warning(host):
            title = N_("No room for more people")
            yield Notice("seats", Urgency.WARNING, title, warning.message, _TO_HOSTING)
    if is_on_home:
        # A restored host makes no backups until its own messages are back.
        if not visit.service.shell.is_guarded:
            yield from _about_backups(host)
        yield from _about_disk(host)
        yield from _about_members(host)
        yield from _about_posters(host)


def is_superseded(service: Service) -> bool:
    """Return whether the host has moved to another computer, or may have been restored on one.

    No other advice is sound then, since it would be to go on here.
    """
    return service.home.is_retired or Host.of(service).hold.question == "elsewhere"


def _has_earlier_step(visit: OwnVisit, path: str) -> bool:
    """Return whether a page after a restore first asks the owner to confirm their newest message.

    That step comes before the hold's question, so the page leaves the question out.
    """
    if path not in ("/publishing", "/recovery/progress") or is_superseded(visit.service):
        return False
    return visit.service.shell.is_guarded or awaits_confirmation(visit.service.context)


def _about_addresses(host: Host) -> Iterator[Notice]:
    site = host.addresses.status()
    wifi = host.addresses.wifi
    # Without members, a main address that does not work cuts nobody off.
    main_urgency = Urgency.STOPS_SENDING if host.roster.members else Urgency.WARNING
    if not site.origin:
        yield Notice("site", main_urgency, _UNREACHABLE, NO_ADDRESS[0], _TO_HOSTING)
    elif site.error and not host.addresses.is_usable and site.origin != wifi.origin:
        yield Notice("site", main_urgency, _UNREACHABLE, site.error.message, _TO_HOSTING)
    if error := wifi.status().error:
        if wifi.state == "moved":  # the computer has another IP address on that Wi-Fi
            button = Button(N_("Get a new poster and sign-in links"), paths.WIFI)
        else:
            button = _CHECK_WIFI
        if site.origin == wifi.origin:
            yield Notice("site", main_urgency, _UNREACHABLE, error.message, button, icon="wifi")
        # Being away from that Wi-Fi gets no notice if there is also a public address.
        elif wifi.state != "away":
            title = N_("The Wi-Fi address does not work")
            yield Notice("wifi", Urgency.WARNING, title, error.message, button, icon="wifi")
    if warning := wifi.warning():
        title = N_("Lichen cannot recognise this Wi-Fi")
        yield Notice("wifi", Urgency.WARNING, title, warning.message, _CHECK_WIFI, icon="wifi")
    if warning := untried_warning(host):
        title = N_("Check your new address")
        button = Button(N_("Try the address"), f"{paths.ANYWHERE}#proof")
        yield Notice("untried", Urgency.WARNING, title, warning.message, button, icon="network")
    if site.is_open:
        yield from _about_phones_left_behind(host)


def _about_phones_left_behind(host: Host) -> Iterator[Notice]:
    """Yield a notice if phones know only an earlier address, and need a sign-in link."""
    closed_hosts, open_hosts = hosts_left_behind(host)
    button = Button(N_("Sign phones in again"), paths.PHONES)
    if closed_hosts:
        yield Notice("phones", Urgency.STOPS_SENDING, PHONES_CUT_OFF, button=button, icon="phone")
    elif open_hosts:
        title = N_("Some neighbours' phones work only on this Wi-Fi")
        text = N_("Sign them in at your new address, and they work from anywhere.")
        yield Notice("phones", Urgency.WARNING, title, text, button, icon="phone")


def _about_backups(host: Host) -> Iterator[Notice]:
    """Yield a failure at once, and a missing backup once there is a member to lose."""
    if failure := BackupFailure.of(host.service).current():
        button = Button(N_("What to do"), BACKUPS_PATH)
        yield Notice(
            "backups", Urgency.LOSES_DATA, NOT_BACKED_UP, failure.message, button, icon="save"
        )
    elif host.roster.members and (problem := backup_problem(host.service)):
        title = N_("Back up your computer")
        button = Button(N_("Back up"), BACKUPS_PATH)
        yield Notice("backups", Urgency.WARNING, title, problem.error.message, button, icon="save")


def _about_disk(host: Host) -> Iterator[Notice]:
    if not host.has_disk_space():
        yield Notice("members-disk", Urgency.STOPS_SENDING, DISK_FULL, button=_TO_HOSTING)
    if warning := host.roster.files.warning():
        title = N_("Allow more space for files")
        button = Button(N_("Settings"), "/settings/storage#files")
        yield Notice("files", Urgency.WARNING, title, warning.message, button, icon="image")


def _about_members(host: Host) -> Iterator[Notice]:
    """Yield what members have asked for on the Wi-Fi, and only the owner can complete."""
    members = host.roster.all()
    if any(open_request(member.folder, member.record) for member in members):
        title = N_("A neighbour asks to see their recovery words on this screen.")
        button = Button(N_("Recovery words"), paths.WORDS)
        yield Notice("words-request", Urgency.CANNOT_WAIT, title, button=button, icon="key")
    if any(asks_to_delete(member.service) for member in members):
        title = N_("A neighbour who is moving away waits for you to confirm.")
        button = Button(N_("Members"), f"{paths.HOSTING}#members")
        yield Notice("moving-away", Urgency.CANNOT_WAIT, title, button=button, icon="home")


def _about_posters(host: Host) -> Iterator[Notice]:
    for circle_id, warning in poster_warnings(host):
        segment = segment_of(circle_id)
        button = Button(N_("Poster"), f"/circles/{segment}/poster", is_everyday=True)
        yield Notice(f"poster-{segment}", Urgency.WARNING, warning.message, button=button)
