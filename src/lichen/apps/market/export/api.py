"""The request of the method that exports the owner's market data; ``service.py`` answers it."""

from lichen.sdk import StreamRequest


class ExportMarket(StreamRequest[str]):
    """Stream a file in pieces of text, which the caller joins.

    It contains private deals, accounts and expenses, and names private circles, all unencrypted.
    """

    METHOD = "market.export"
    IS_PRIVATE = True
    what: str = ""
    """Which file to export. It is required: the empty default is refused.

    ``entries`` (of accounts), ``deals`` and ``expenses`` are CSV tables. ``due`` is an iCalendar
    file with the due dates of deals. ``all`` is JSON-LD in the terms of Value Flows.
    """
    account: str = ""
    """With ``entries``: only those of the account with this id. By default those of all."""
    language: str = "en"
    """Decides the decimal mark and separator of CSV, and the language of calendar entries."""
    circle: str = ""
    """With ``expenses``: only those of the private circle with this id, id prefix or name."""
