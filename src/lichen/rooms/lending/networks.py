"""The addresses of browsers."""

from ipaddress import IPv6Address, ip_address, ip_network


def parse_visitor(ip: str) -> tuple[str, str]:
    """Return an address in its usual form, and its network: with IPv6, a visitor has a /64."""
    try:
        address = ip_address(ip.partition("%")[0])
    except ValueError:
        return "", ""
    if not isinstance(address, IPv6Address):
        return ip, ip
    if address.ipv4_mapped:
        return str(address.ipv4_mapped), str(address.ipv4_mapped)
    return str(address), str(ip_network((address, 64), strict=False))
