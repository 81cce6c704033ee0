
import click

from lichen.cli.command import command
from lichen.cli.rendering import failure_words
from lichen.cli.session import Session, text_member
from lichen.cli.words import _


@command(
    "proxy",
    examples=(
        "lichen proxy",
        "lichen proxy tor                    # 127.0.0.1:9050",
        "lichen proxy socks5://127.0.0.1:1080",
        "lichen proxy off",
    ),
)
@click.argument("address", metavar="[tor|off|HOST:PORT]", required=False)
async def proxy_command(session: Session, address: str | None) -> None:
    """Show or set the SOCKS5 proxy, and test it; the setting is saved.

    All outgoing connections and name lookups use the proxy, and fail if it does not work. Your peer
    is not announced on the local network. Onion addresses need Tor as the proxy.
    """
    answer = await session.call("lichen.proxy", *([] if address is None else [address]))
    session.reconfigure("proxy", address)
    proxy, problem = text_member(answer, "proxy"), text_member(answer, "problem")
    session.out.value(answer, proxy or "off")
    if problem:
        words = _("Nobody can be dialled: {reason}.").format(reason=failure_words(problem))
        session.out.warning(words)
        session.out.words(_("Start the proxy, correct its address, or run: lichen proxy off"))
    elif proxy:
        session.out.words(_("The proxy answers. All outgoing connections use it."))
    else:
        session.out.words(_("No proxy is set. Connections are direct."))
