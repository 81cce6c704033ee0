"""Why a connection failed or ended, and what the user can do about it.

The code passes such a *reason* around as a slug, such as ``no-answer``. Pages and commands get the
words from here. ``N_`` marks a text that is translated when it is shown.

A description continues a sentence such as "No connection to ADDRESS: ...", so it begins in lower
case, and "it" is the other peer. ``tests/node/net/test_failures.py`` looks for slugs that are
missing here.
"""

from lichen.feed.rooms import room_of
from lichen.words import N_

_PERMISSIONS = N_("System Settings > Privacy & Security > Local Network")
DENIAL = N_(
    "macOS may be denying access to the local network. Allow Lichen or Python in {place}. "
    "If neither is listed, quit Lichen and start it in Terminal.",
    place=_PERMISSIONS,
)
"""The warning that macOS may be denying the local network.

It is only a suspicion: a denial gives the same error as a host that is switched off.
"""

FAILURES = {
    "no-answer": N_("it did not answer in time"),
    "connection-refused": N_("nothing is listening there"),
    "unknown-host": N_("the host name is unknown"),
    "no-way-there": N_("that network cannot be reached from here"),
    "maybe-denied": N_(
        "it is offline, or macOS denies access; allow Lichen or Python in {place}",
        place=_PERMISSIONS,
    ),
    "needs-tor": N_("it is only reachable through Tor; start Tor and run: lichen reach onion"),
    "tor-failed": N_("Tor could not reach it; it may be offline"),
    "proxy-unreachable": N_("the proxy does not answer"),
    "proxy-maybe-denied": N_(
        "the proxy is offline, or macOS denies access; allow Lichen or Python in {place}",
        place=_PERMISSIONS,
    ),
    "proxy-not-socks": N_("the proxy does not speak SOCKS5"),
    "proxy-password": N_("the user name or password for the proxy is missing or wrong"),
    "proxy-forbids": N_("the proxy does not allow this connection"),
    "proxy-failed": N_("the proxy could not reach it"),
    "proxy-changed": N_("you changed the proxy"),
    "no-websocket": N_("it does not accept WebSocket connections"),
    "website-down": N_("the computer behind the website is off or busy"),
    "tls-certificate": N_("its certificate is expired, not trusted, or for another name"),
    "tls-failed": N_("no TLS connection could be established"),
    "not-supported": N_("this kind of address is not supported yet; use net:HOST:PORT~shs:KEY"),
    "not-public": N_("its address is local or in a private network"),
    "name-unchecked": N_("your host uses a proxy, which rules out addresses with a name"),
    "same-host": N_("it runs on your computer"),
    "not-admitted": N_("your site accepts only members who run Lichen themselves"),
    "site-stranger": N_("this site accepts only the members of its circles"),
    "site-removed": N_("this site says that you are no longer in its circle"),
    "site-hosted-here": N_("it still runs your Lichen; leave that host first"),
    "site-hosted-elsewhere": N_("your circle lists you at a host; leave that host first"),
    "site-behind-proxy": N_("you use a proxy, so a site is dialled only if you enter its name"),
    "own-identity": N_("it has your own identity"),
    "not-needed": N_("other neighbours are more useful right now"),
    "dismissed": N_("you disconnected it"),
    "idle": N_("it was silent for too long"),
    "blocked": N_("you block it"),
    "stopping": N_("it was stopped"),
    "handshake-timeout": N_("it did not answer the handshake in time"),
    "handshake-unanswered": N_(
        "it closed the connection at the start of the handshake; it uses another network key, "
        "is busy, or is not a Secure Scuttlebutt app"
    ),
    "handshake-challenge": N_("it uses another network key, or is not a Secure Scuttlebutt app"),
    "handshake-not-accepted": N_(
        "it closed the connection when it saw your identity; it has another identity than the "
        "address says, or does not accept you"
    ),
    "handshake-accept": N_("it could not prove the identity given in the address"),
    "closed-by-peer": N_("it closed the connection"),
    "unexpected-hangup": N_("it closed the connection"),
    "connection-reset": N_("the connection was reset"),
    "replaced": N_("it reconnected"),
    "gave-way": N_("it was disconnected in favour of somebody whose messages you keep"),
    "never-reads": N_("it does not read the data sent to it"),
    "peer-does-not-read": N_("it does not read the data sent to it"),
    "invalid-messages": N_("it sent invalid messages"),
    "call-flood": N_("it sent too many requests at once"),
    "ebt-flood": N_("it sent too many requests at once"),
    "wants-flood": N_("it sent too many requests at once"),
    "too-many-calls": N_("it sent too many requests at once"),
    "too-many-connections": N_("there were too many connections"),
    "too-many-handshakes": N_("too many computers tried to connect at once"),
    "room-away": N_("the room is not connected"),
    "not-in-room": N_("it is not in the room right now"),
    "room-flood": N_("it sent too many requests at once"),
    "introducer-away": N_("the friend who would connect you is offline, or does not do so for you"),
    "not-introduced": N_("your common friend cannot connect you with them right now"),
    "introducer-used-up": N_("your common friend has used up today's limit for connecting friends"),
    "introducer-busy": N_("your common friend is connecting too many people"),
    "stranger": N_("you do not follow them"),
    "other-user": N_("it is a program of another user"),
    # The user can do nothing about any of these, so they share a description.
    **dict.fromkeys(
        (
            "box-length",
            "box-tampered",
            "call-number-reused",
            "frame-body-type",
            "frame-cut-short",
            "frame-too-long",
            "handshake-early-data",
            "handshake-hello",
            "handshake-key",
            "handshake-low-order",
            "malformed-calls",
            "malformed-items",
        ),
        N_("it violated the protocol"),
    ),
}
"""Descriptions of failed and closed connections, by the slugs under which they are counted."""


def explain_failure(reason: str) -> str:
    """Describe the reason of a failed dial. An empty reason counts as ``no-answer``.

    A reason that is not listed, such as a message of the system, is returned as it is.
    """
    return FAILURES.get(reason, reason or FAILURES["no-answer"])


def next_step(reason: str, address: str) -> str:
    """Return advice for a failed dial, or "" if there is none."""
    # Through a room, a peer refuses callers whom it does not know.
    if reason == "handshake-not-accepted" and room_of(address):
        return N_("Ask them to follow you, or to choose Connect beside your name in the room.")
    if reason in {"room-away", "not-in-room"}:
        return N_("You are connected as soon as both of you are in the room.")
    if reason in {"introducer-away", "not-introduced"}:
        return N_("All three of you must be online, and follow each other publicly.")
    if reason in {"no-way-there", "unknown-host"}:
        return N_("Check your network connection, or try again later.")
    if reason.startswith("proxy-"):
        return N_("Check the proxy: lichen proxy")
    if reason.startswith("handshake-") or reason in {
        "no-answer",
        "connection-refused",
        "tor-failed",
    }:
        return N_("If this goes on, ask for a new address or invite.")
    return ""
