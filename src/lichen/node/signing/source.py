"""What a part of the peer implements if it has a say in signing."""

from lichen.node.errors import ApiError
from lichen.node.signing.rules import Facts, Reason, Request


class Source:
    """Supplies facts and their wording to the gate. It decides nothing.

    The gate reads the facts for each decision, so there is no copy to keep up to date.
    """

    def add_facts(self, facts: Facts) -> Facts:
        """Return ``facts`` with what this source knows now."""
        return facts

    async def refresh(self, request: Request) -> Request:
        """Update the facts before a publication, and complete its request. May raise ApiError."""
        return request

    def explain(self, _reason: Reason, /) -> ApiError | None:
        """Return a new error for a reason, or None if it is not this source's."""
        return None

    async def on_confirmation(self) -> None:
        """React to the owner's confirmation that their key publishes only here."""
