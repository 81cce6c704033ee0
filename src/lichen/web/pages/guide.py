"""The guide: what to know before the first message. It is a page, and nothing of the log."""

from lichen.node.page import Answer, OwnVisit, Shown


async def show_guide(_visit: OwnVisit) -> Answer:
    """Show the guide."""
    return Shown("web/guide.html")
