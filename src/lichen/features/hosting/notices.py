"""What the host's Home says: that phones do not get through, backups fail, or a member waits."""

from collections.abc import Iterator
from typing import NamedTuple

from lichen.features.hosting import paths
from lichen.features.hosting.addresses import host_of
from lichen.features.hosting.host import NO_ADDRESS, Host
from lichen.features.hosting.moving_away import asks_to_delete
from lichen.features.hosting.newcomers import poster_warnings, seats_warning
from lichen.features.hosting.problems import DISK_FULL, backup_problem, untried_warning
from lichen.features.hosting.words_requests import open_request
from lichen.features.recovery.backup_failure import BACKUPS_PATH, BackupFailure
from lichen.feed.canonical import JsonValue
from lichen.node.interface.home_page import is_home
from lichen.node.interface.page import OwnVisit
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.service import Service
from lichen.node.signing.status import awaits_confirmation
from lichen.words import N_

_WIFI_LABELS = {"moved": N_("Get a new poster and sign-in links"), "unknown": N_("Check the Wi-Fi")}


class Notice(NamedTuple):
    """A sentence, and the link to the page that helps. It names no member, as Home is cached."""

    text: str
    label: str
    path: str


def page_notices(visit: OwnVisit, path: str) -> dict[str, JsonValue]:
    """Return what a host should attend to, on Home and beside a poster; a hold on every page."""
    translate = visit.words.translate
    notices = [*_hold_notices(visit.service)] if path and path != paths.QUESTION else []
    is_on_home = is_home(visit, path)
    if is_on_home and not (notices or visit.service.shell.is_guarded):  # that comes first
        notices += _backup_notices(visit.service)
    if is_on_home or path.endswith(("/poster", "/poster/print")):
        notices += notices_for(visit.service)
    if is_on_home:
        notices += _poster_notices(visit.service)
    is_open = Host.of(visit.service).hold.question is not None
    return {
        "hosting": [
            {"text": translate(text), "label": translate(label), "path": to}
            for text, label, to in notices
        ],
        "is_held": is_open and not awaits_confirmation(visit.service.context),
        "backup_failure": failure_version(visit.service) if is_on_home else None,
    }


def failure_version(service: Service) -> str:
    """Return a text that changes with a failure of the backups, so that an open Home follows."""
    failure = BackupFailure.of(service).current()
    return failure.slug if failure else ""


async def watch_failure(visit: OwnVisit) -> JsonValue:
    """Return the version of Home's notices."""
    return {"version": failure_version(visit.service)}


def _hold_notices(service: Service) -> Iterator[Notice]:
    if waiting := Host.of(service).hold.problem:
        yield Notice(waiting.message, N_("See the question"), paths.QUESTION)


def notices_for(service: Service) -> Iterator[Notice]:
    """Yield the notices of a host."""
    host = Host.of(service)
    site = host.addresses.status()
    wifi = host.addresses.wifi
    if not site.origin:
        yield Notice(NO_ADDRESS[0], N_("Hosting"), paths.HOSTING)
    elif site.error and not host.addresses.is_usable and site.origin != wifi.origin:
        yield Notice(site.error.message, N_("Hosting"), paths.HOSTING)
    if warning := untried_warning(host):
        yield Notice(warning.message, N_("Try the address"), f"{paths.ANYWHERE}#proof")
    if (error := wifi.status().error) and (site.origin == wifi.origin or wifi.state != "away"):
        yield Notice(error.message, _WIFI_LABELS.get(wifi.state, N_("Hosting")), paths.WIFI)
    if warning := wifi.warning():
        yield Notice(warning.message, _WIFI_LABELS["unknown"], paths.WIFI)
    if site.is_open and _has_stranded_members(host):
        text = N_("Some neighbours' phones know only an address that no longer leads here.")
        yield Notice(text, _WIFI_LABELS["moved"], paths.PHONES)
    if warning := seats_warning(host):
        yield Notice(warning.message, N_("Hosting"), paths.HOSTING)
    if not host.has_disk_space():
        yield Notice(DISK_FULL, N_("Hosting"), paths.HOSTING)
    if warning := host.roster.files.warning():
        yield Notice(warning.message, N_("Settings"), "/settings#files")
    if any(open_request(each.folder, each.record) for each in host.roster.all()):
        text = N_("A neighbour asks to see their recovery words on this screen.")
        yield Notice(text, N_("Recovery words"), paths.WORDS)
    if any(asks_to_delete(each.service) for each in host.roster.all()):
        text = N_("A neighbour who is moving away waits for you to confirm.")
        yield Notice(text, N_("Members"), f"{paths.HOSTING}#members")


def _poster_notices(service: Service) -> Iterator[Notice]:
    for circle, warning in poster_warnings(Host.of(service)):
        yield Notice(warning.message, N_("Poster"), f"/circles/{segment_of(circle)}/poster")


def _backup_notices(service: Service) -> Iterator[Notice]:
    """Yield a failure at once, and a missing backup once there is a member to lose."""
    problem = backup_problem(service)
    if problem and (problem.is_failure or Host.of(service).roster.members):
        yield Notice(problem.error.message, N_("Automatic backups"), BACKUPS_PATH)


def _has_stranded_members(host: Host) -> bool:
    """Return whether somebody's phones know only an address that cannot carry them over."""
    carrying = set(map(host_of, host.awaited_origins()))
    known = {each.record.former_host for each in host.roster.all() if each.needs_address}
    return bool(known - carrying - {""})
