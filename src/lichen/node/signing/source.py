"""What a part of the peer implements if it has a say in signing.

The gate (``gate.py``) decides whether the owner's key may sign, so that it never signs two messages
with one sequence. A source is registered with ``Gate.register``. Examples are an imported
``~/.ssb`` whose server may have published more, and a host that may have been restored elsewhere.
Each overrides the methods that it needs; the defaults change nothing.
"""

from lichen.node.errors import ApiError
from lichen.node.signing.rules import Facts, Reason, Request


class Source:
    """Supplies facts and their wording to the gate. It decides nothing.

    The gate reads the facts for each decision, so there is no copy to keep up to date.
    """

    def add_facts(self, facts: Facts) -> Facts:
        """Return ``facts`` with what this source knows now.

        It cannot wait, since nothing is awaited between the gate's decision and signing.
        """
        return facts

    async def refresh(self, request: Request) -> Request:
        """Update the facts before a publication, and complete its request. May raise ApiError.

        This is the place to wait, for example for missing messages. The gate decides afterwards.
        """
        return request

    def explain(self, _reason: Reason, /) -> ApiError | None:
        """Return a new error for a reason, or None if it is not this source's.

        The gate takes the first source's error, and otherwise uses its own wording.
        """
        return None

    async def on_confirmation(self) -> None:
        """React to the owner's confirmation that their key publishes only here.

        The owner gives it with ``lichen allow-publishing``, for example.
        """
