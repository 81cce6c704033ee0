"""What messengers, keyboards, scanners and mail programs do to a link."""

ENDS = (
    *("/", "///", ".", ",", ")", ").", "]", "'", '"', ">", "*", "**", "_", "!", "?", "...", "/."),
    *("…", "\u060c", "\u061f", "\u3002", "\uff09", "\u300d", "\u201d", "\u00bb"),
    *(" ", "\r\n", "\u00a0", "\u00ad", "\u200b", "\u200f", "\u202c", "\u2069"),
)
ENCODED_ENDS = ("%2E", "%29", "%2529", "%E2%80%A6", "%D8%8C", "%20", "%0A", "%E2%80%8E", "%23top")
TRACKING = ("?fbclid=Iw_A-1", "&utm_source=a", "&amp;utm_source=a", "?a=1?fbclid=2", "%3Ffbclid=1")
BREAKS = (" ", "\r\n", "\u00ad", "\u200b", "\u200e", "%20", "%C2%AD")


def damaged(target: str) -> list[str]:
    """Return the ways in which a path and query arrive, with the case of their end unchanged."""
    first, slash, rest = target[1:].replace("?", "/?").partition("/")
    return [
        *(target + end for end in (*ENDS, *ENCODED_ENDS, *TRACKING)),
        *(target[:-3] + insertion + target[-3:] for insertion in BREAKS),
        target.replace("/", "//"),
        f"/{first.title()}{slash}{rest}",
    ]
