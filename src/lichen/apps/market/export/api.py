"""The request of the method that exports the market."""

from lichen.sdk import StreamRequest


class ExportMarket(StreamRequest[str]):
    """Stream a file in pieces of text, which the caller joins.

    It contains private deals, accounts and expenses, and names private circles, all unencrypted.
    """

    METHOD = "market.export"
    IS_PRIVATE = True
    what: str = ""
    """Required. CSV: ``entries``, ``deals``, ``expenses``. iCalendar: ``due``. JSON-LD: ``all``."""
    account: str = ""
    """With ``entries``: only those of this account."""
    language: str = "en"
    """Decides the decimal mark and separator of CSV, and the language of calendar entries."""
    circle: str = ""
    """With ``expenses``: only those of the private circle with this id, id prefix or name."""
