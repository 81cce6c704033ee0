"""What the page and the command say about the sites of a circle.

A *site* is a web address that a member offers, at which the other members' computers connect.
Usually the *host* has one, who runs the peers of members who have only a phone. The *standby* is
the member who could take over from the host.

``N_`` marks an English text that is translated later, and ``Words`` is the translator for the
reader's language.
"""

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
"""The text for each ``SiteRow.state`` other than "dialled"."""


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
    """Return untranslated advice if members' computers have at most one site to meet at.

    It is empty if they have more, and if nobody offers a site, which ``NO_SITE`` says. The sites
    that are "local" or "unused" do not count, since computers do not dial them.
    """
    if not sites or sum(site.state in ("own", "dialled") for site in sites) > 1:
        return ""
    return N_(
        "While the host is off, members' computers have no site at which to meet. A second member "
        "can offer one, ideally the standby."
    )
