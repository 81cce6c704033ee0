"""What the clients that ask the gateway to forward a port have in common.

The *gateway* is the home router. A *mapping* is its rule that forwards an *outer* port to this
peer, so that friends can connect. PCP, NAT-PMP and UPnP each have a ``Client``. ``mapping.py``
calls its ``probe`` first, then ``map`` for the mapping and for each renewal, and ``unmap`` at the
end.

Anybody on the network can answer, so the clients hear only the gateway, and follow no redirect.
Silence and broken answers raise OSError.
"""

import asyncio
import itertools
import socket
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import NamedTuple

from lichen.feed.addresses import is_ip, is_public
from lichen.system.local_network import MaybeDeniedError, may_be_denial
from lichen.system.sockets import survive_resets
from lichen.wire import pcp

LIFETIME_S = 360
"""The lifetime to ask for.

It is short, so that a renewal soon finds a router that has restarted or has another address.
"""
RESEND_S = 0.25  # doubles with each datagram (RFC 6886)
RENEW_S_MIN = 4.0  # between renewals, also unanswered ones (RFC 6887, 11.2.1)
ANSWER_S_MAX = 10.0  # for a datagram with its repetitions, or a whole HTTP answer; some take 5 s
DATAGRAM_BYTES_MAX = 2048  # PCP allows 1,100, and the answer to a search has a few hundred

# The causes of a failure, as the status reports them.
SECOND_NAT = "second-nat"  # the router has no public address: it is offline, or behind another one
REFUSED = "refused"  # its settings forbid the mapping
FAULT = "router-fault"  # it answers, but with another error or with nonsense
NO_ANSWER = "no-answer"


class RefusalError(OSError):
    """No port is forwarded, for a known reason. The argument is the cause, such as ``REFUSED``."""


class Target(NamedTuple):
    """The gateway to ask, and the own address and port to which it shall forward."""

    gateway: str
    host: str
    port: int


class Client(ABC):
    """One protocol with one gateway."""

    name: str
    """The protocol, which the status reports as the cause of a success."""
    is_permanent = False
    """Whether the mapping stays until it is removed."""

    def __init__(self, target: Target) -> None:
        self.target = target

    @abstractmethod
    async def probe(self) -> None:
        """Return once the gateway has shown that it speaks the protocol. This changes nothing."""

    @abstractmethod
    async def map(self, outer_port: int) -> pcp.RouterAnswer:
        """Make or renew the mapping, with this outer port if it is free.

        The answer has the outer address, and the port and lifetime that were granted.
        """

    @abstractmethod
    async def unmap(self) -> None:
        """Remove the mapping."""

    def alternative(self) -> Client | None:
        """Return another client to try, after this one was answered but got no mapping."""
        return None


def is_public_ip(host: str) -> bool:
    """Return whether a router's outer address can be reached from the internet.

    The router's text may be anything. A name does not count, nor an address with a zone (``%``).
    """
    return is_ip(host) and "%" not in host and is_public(host, set())


def require_public(host: str) -> None:
    """Raise RefusalError unless a router's outer address is public."""
    if not is_public_ip(host):
        raise RefusalError(SECOND_NAT)


async def repeat[Parsed](
    target: Target,
    rounds: Sequence[Sequence[tuple[bytes, str]]],
    port: int,
    parse: Callable[[bytes], Parsed | None],
    resend_s: float = RESEND_S,
) -> Parsed:
    """Send UDP datagrams to ``port`` until an answer of the gateway can be parsed, and return that.

    A round is a list of datagrams, each with the host to send it to, which may be a multicast
    group. The pause after a round begins at ``resend_s`` and doubles, and the last round is
    repeated. ``parse`` returns None for an answer to ignore.

    After ``ANSWER_S_MAX`` it raises TimeoutError, or MaybeDeniedError if macOS seems to have kept
    the last round from the local network.
    """
    loop = asyncio.get_running_loop()
    survive_resets()  # on Windows, a datagram to a closed port makes the next receive fail
    address_infos = {
        host: socket.getaddrinfo(host, port, flags=socket.AI_NUMERICHOST)[0]
        for _, host in itertools.chain(*rounds)
    }
    family, *_, gateway_address = address_infos[target.gateway]
    silence: OSError = TimeoutError()
    with socket.socket(family, socket.SOCK_DGRAM) as sock, suppress(TimeoutError):
        sock.setblocking(False)
        sock.bind((target.host, 0))
        async with asyncio.timeout(ANSWER_S_MAX):
            for datagrams in itertools.chain(rounds, itertools.repeat(rounds[-1])):
                silence = TimeoutError()
                for datagram, host in datagrams:
                    try:
                        *_, destination = address_infos[host]
                        sock.sendto(datagram, destination)
                    except OSError as error:  # a firewall forbids multicast, or macOS still asks
                        if may_be_denial(error, host):
                            silence = MaybeDeniedError(*error.args)
                with suppress(TimeoutError):
                    async with asyncio.timeout(resend_s):
                        while True:
                            await asyncio.sleep(0)  # a flood must not hold up the peer
                            data, sender = await loop.sock_recvfrom(sock, DATAGRAM_BYTES_MAX)
                            if sender[0] == gateway_address[0] and (parsed := parse(data)):
                                return parsed
                resend_s *= 2
    raise silence
