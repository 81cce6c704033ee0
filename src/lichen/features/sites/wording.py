"""What the page and the command say about the sites of a circle."""

from collections.abc import Sequence

from lichen.features.sites.api import SiteRow
from lichen.node.net.failures import explain_failure
from lichen.words import N_, Words

NO_SITE = N_("Nobody in this circle offers a site.")
_NOT_DIALLED = {
    "own": N_("This computer's own site."),
    "local": N_("Only for phones on that Wi-Fi."),
    "unused": N_("Members' computers do not use it."),
}


def describe(site: SiteRow, words: Words) -> str:
    """Return when this computer last reached a site, or why it does not try."""
    if site.state in _NOT_DIALLED:
        return words.translate(_NOT_DIALLED[site.state])
    sentences = [N_("Not reached yet.")]
    if site.reached_at is not None:
        sentences = [N_("Last reached: {time}.", time=words.moment(site.reached_at))]
    if site.failure:
        sentences.append(
            N_("The connection failed: {reason}.", reason=explain_failure(site.failure))
        )
    return " ".join(map(words.translate, sentences))


def advice(sites: Sequence[SiteRow]) -> str:
    """Return what a circle with too few sites can do, or an empty text."""
    if not sites or sum(each.state in ("own", "dialled") for each in sites) > 1:
        return ""
    return N_(
        "While the host is off, members' computers have no site at which to meet. A second member "
        "can offer one, ideally the standby."
    )
