"""The request of the method that exports the market."""

from lichen.sdk import StreamRequest


class ExportMarket(StreamRequest[str]):
    """Stream a file in pieces of text, which the caller joins.

    It contains private deals and accounts, and names private circles, all unencrypted.
    """

    METHOD = "market.export"
    IS_PRIVATE = True
    what: str = ""
    """Required: ``entries`` or ``deals`` as CSV, ``due`` as iCalendar, or ``all`` as JSON-LD."""
    account: str = ""
    """With ``entries``: only those of this account."""
    language: str = "en"
    """Decides the decimal mark and separator of CSV, and the language of calendar entries."""
