"""The options and the output that the commands for a public site share.

The commands of ``hosting`` and ``devices`` use them. A site's certificate normally comes from an
authority such as Let's Encrypt, which is contacted only if the owner agrees to its terms.
"""

from collections.abc import Callable
from functools import wraps
from pathlib import Path
from typing import Any

import click
from msgspec.structs import replace

from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.https.api import SiteAddress, SiteStatus

_FILE = click.Path(dir_okay=False, path_type=Path)
_PREFIX = "site_"
"""Begins the Python names of these options, so that they do not clash with the command's own."""


def _option(flag: str, field: str, help_text: str, **more: Any) -> Callable[[Any], Any]:
    """Return the option for a field of ``SiteAddress``. Every field needs one in ``_OPTIONS``."""
    return click.option(flag, _PREFIX + field, help=help_text, **more)


_OPTIONS = (
    _option(
        "--domain", "domain", _("Your own domain, which leads to this computer."), metavar="DOMAIN"
    ),
    _option("--name", "name", _("Without a domain: a name to borrow from a room."), metavar="NAME"),
    _option("--room", "room", _("That room, if you have joined several."), metavar="ROOM"),
    _option(
        "--agree-to-terms",
        "agrees_to_terms",
        _("Agree to the terms of the certificate authority."),
        is_flag=True,
    ),
    _option(
        "--email",
        "email",
        _("A contact, if the authority requires one. Expect no notice of expiry."),
        metavar="ADDRESS",
    ),
    _option(
        "--authority",
        "authority",
        _("The ACME directory of an authority other than Let's Encrypt."),
        metavar="URL",
    ),
    _option(
        "--listen-port",
        "port",
        _("The port to listen on, if a router or proxy forwards port 443 to it."),
        type=click.IntRange(1, 65535),
        metavar="PORT",
    ),
    _option("--interface", "interface", _("Listen on this address only."), metavar="IP"),
    _option("--certificate", "certificate", _("Your own certificate, as a PEM file."), type=_FILE),
    _option("--key", "key", _("Its key, unless it is in the same file."), type=_FILE),
    _option(
        "--behind-proxy",
        "is_proxied",
        _("A reverse proxy provides HTTPS; listen for plain HTTP on 127.0.0.1."),
        is_flag=True,
    ),
)


def site_options(function: Callable[..., object]) -> Callable[..., object]:
    """Add the options of a site to a command, which receives them as ``address: SiteAddress``.

    Without any option, that equals ``SiteAddress()``.
    """

    @wraps(function)
    def run(session: Session, **parameters: Any) -> object:
        fields: dict[str, Any] = {}
        for field in SiteAddress.__struct_fields__:
            # An option that was left out keeps the field's default. Paths are made absolute, since
            # the running peer may have another working directory.
            if value := parameters.pop(_PREFIX + field):
                fields[field] = str(value.absolute()) if isinstance(value, Path) else value
        address = ask_about_terms(session.out, SiteAddress(**fields))
        return function(session, address=address, **parameters)

    # Decorators apply from the bottom up, so this keeps the order of ``_OPTIONS`` in the help.
    for option in reversed(_OPTIONS):
        option(run)  # click notes the option on the function itself
    return run


def ask_about_terms(out: Output, address: SiteAddress) -> SiteAddress:
    """Ask the user to agree to the authority's terms, and return the address with the answer.

    Nothing is asked if they have agreed, if no certificate is ordered, or if no address is given.
    Without a terminal the answer is no. A no raises nothing here: the peer refuses the address
    later.
    """
    if (
        address.agrees_to_terms
        or not address.uses_authority
        or not (address.domain or address.name)
    ):
        return address
    question = _("The certificate authority publishes the name. Do you agree to its terms ({url})?")
    return replace(address, agrees_to_terms=out.confirm(question.format(url=address.terms_url)))


def print_site(out: Output, status: SiteStatus) -> None:
    """Print the address of a site, the end of its certificate, and its problem."""
    if status.origin:
        out.text(f"{_('Address'):<14} {status.origin}")
    if status.expires_s is not None:
        out.text(_("End of the certificate: {time}").format(time=WORDS.moment(status.expires_s)))
    if status.error is not None:
        out.warning(" ".join(status.error.translate(WORDS)).strip())
