"""Tells a former host that it was restored without its members' backups.

Those backups lie in a folder beside the host's own, and also hold the settings of the site at which
members' phones connect. Without them, hosting is off, so none of a host's other checks runs. The
restore saves its report in the setting ``RESTORED``, which this module reads. A return from the
recovery words leaves no report, but the circles still say who is hosted here.

The warning ends when hosting is on again, or with ``lichen host end``. Every peer imports this
module, which therefore loads little.
"""

from collections.abc import Iterator

from lichen.api.requests.health import Problem
from lichen.features.hosting import paths
from lichen.node.errors import ApiError
from lichen.node.interface.home_page import is_home
from lichen.node.interface.notices import Button, Notice, Urgency
from lichen.node.interface.page import OwnVisit
from lichen.node.runtime.feature_hooks import Finding
from lichen.node.runtime.service import Service
from lichen.store.maintenance.report import RESTORED
from lichen.words import N_

_MESSAGE = N_("Your site and your members were not restored, so their phones cannot connect.")
_REMEDY = N_(
    "To get them from your automatic backups: lichen host restore FOLDER. If you no longer host: "
    "lichen host end"
)
_DISMISSED = "hosting-given-up"
"""The setting that says that the owner has accepted the lack of their members."""


def is_missing(service: Service) -> bool:
    """Return whether a restore has left hosting off, and the owner has not accepted that."""
    return not service.home.is_host and (_lacked_members(service) or _is_named_as_host(service))


def _is_named_as_host(service: Service) -> bool:
    """Return whether the circles list somebody as hosted here, unless that was dismissed."""
    needs = service.circle_feeds.needs
    hosts = (needs.hosts.get(member) for member in needs.hosted_members)
    return service.keyring.id in hosts and not service.store.local.setting(_DISMISSED)


def _lacked_members(service: Service) -> bool:
    """Return whether the last restore was a host's, and did not find the members' folder."""
    match service.store.local.setting(RESTORED):
        case {"are_missing": True}:
            return True
        case {"count": 0, "lost": 0, **rest}:
            # Without ``reaches_s``, the restore found neither journal nor members, and knew only
            # from a setting that the backup is a host's.
            return "reaches_s" not in rest
    return False


def dismiss(service: Service) -> None:
    """End the warning, since the owner wants hosting to be off."""
    if is_missing(service):
        service.store.local.set_setting(_DISMISSED, True)
    if _lacked_members(service):
        service.store.local.set_setting(RESTORED, None)


def problems(service: Service) -> Iterator[Problem]:
    """Yield the problem for ``host status``."""
    if is_missing(service):
        yield Problem.of("members", ApiError("not-found", _MESSAGE, _REMEDY))


def findings(service: Service) -> Iterator[Finding]:
    """Yield the problem for ``health`` and ``doctor``."""
    if is_missing(service):
        # The circles alone cannot tell whether the owner has given hosting up on purpose.
        verdict = "fail" if _lacked_members(service) else "warn"
        yield Finding("hosting", verdict, _MESSAGE, _REMEDY)


def page_notices(visit: OwnVisit, path: str) -> Iterator[Notice]:
    """Yield the notice for Home."""
    if is_missing(visit.service) and is_home(visit, path):
        button = Button(N_("Hosting"), paths.HOSTING)
        yield Notice("missing-site", Urgency.STOPS_SENDING, _MESSAGE, button=button)
