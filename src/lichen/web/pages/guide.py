
from lichen.node.page import Answer, OwnVisit, Shown


async def show_guide(_visit: OwnVisit) -> Answer:
    """Show what to know before the first message."""
    return Shown("web/guide.html")
