"""The default gateways in the routing table of the system, and their hardware addresses."""

import re
import socket
import struct
import subprocess
import sys
from ipaddress import IPv6Address, ip_address
from pathlib import Path

from lichen.system.processes import NO_WINDOW

TABLES = Path("/proc/net")
NETSTAT_S_MAX = 5.0  # it only prints a table

_find_defaults = re.compile(
    r"^ *(?:default|0\.0\.0\.0 +0\.0\.0\.0|\d+ +\d+ +::/0) +(\S+)", re.MULTILINE
).findall
_find_hardware = re.compile(r"\b[0-9a-f]{1,2}(?::[0-9a-f]{1,2}){5}\b").search


def read_gateways(is_ipv6: bool) -> list[str]:
    """Return the default gateways. Blocks. Raises ``OSError`` or ``SubprocessError``."""
    if sys.platform != "win32" and TABLES.exists():
        return parse_linux((TABLES / ("ipv6_route" if is_ipv6 else "route")).read_text("latin-1"))
    printed = subprocess.check_output(
        ("netstat", "-rn"),  # noqa: S607 (its folder differs between systems)
        encoding="latin-1",
        timeout=NETSTAT_S_MAX,
        creationflags=NO_WINDOW,
    )
    return [host for host in parse_netstat(printed) if (":" in host) == is_ipv6]


def parse_linux(table: str) -> list[str]:
    """Return the default gateways in one of Linux's two tables, the preferred one first."""
    gateways = []
    for row in map(str.split, table.splitlines()):
        if len(row) == 11 and row[1] == row[7] == "0" * 8 != row[2]:
            gateways.append((int(row[6]), socket.inet_ntoa(struct.pack("=I", int(row[2], 16)))))
        elif len(row) == 10 and row[1] == "00" and (number := int(row[4], 16)):
            host = IPv6Address(number)
            gateways.append(
                (int(row[5], 16), f"{host}%{row[9]}" if host.is_link_local else str(host))
            )
    return [host for _metric, host in sorted(gateways)]


def parse_netstat(printed: str) -> list[str]:
    """Return the default gateways that ``netstat -rn`` prints on macOS, BSD and Windows."""
    return list(filter(_is_ip, _find_defaults(printed)))


def read_hardware_address(host: str, interface: str) -> str:
    """Return what the ARP table has for an IPv4 address, or "". Blocks."""
    try:
        if sys.platform != "win32" and TABLES.exists():
            table = (TABLES / "arp").read_text("latin-1")
        else:
            table = subprocess.check_output(
                ("arp", "-an"),  # noqa: S607 (its folder differs between systems)
                encoding="latin-1",
                timeout=NETSTAT_S_MAX,
                creationflags=NO_WINDOW,
            )
    except OSError, subprocess.SubprocessError:
        return ""
    return parse_arp(table, host, interface)


def parse_arp(table: str, host: str, interface: str) -> str:
    """Return a hardware address in Linux's ARP table, or in what ``arp -an`` prints on macOS."""
    for line in table.lower().splitlines():
        cells = {cell.strip("()") for cell in line.split()}
        is_complete = "0x0" not in cells  # Linux keeps the old address of a host that is silent
        if {host, interface.lower()} <= cells and is_complete and (match := _find_hardware(line)):
            return ":".join(part.zfill(2) for part in match[0].split(":"))
    return ""


def _is_ip(host: str) -> bool:
    try:
        ip_address(host)
    except ValueError:
        return False
    return True
