"""Lists the open invitations that arrive on the local network. It never answers one.

An open invitation is a steward's broadcast that lets computers ask to join a private circle. It is
put on the service's ``invitation_board``, from which pages and the API show it. Nothing is sent
until the owner asks; see ``newcomer.py``.
"""

from lichen.node.net.http import is_wifi_host
from lichen.node.runtime.feature import Part
from lichen.node.runtime.service import Service
from lichen.wire.invitations import parse_invitation


class InvitationReceiver(Part):
    """Reads the datagrams on the port that invitations share with beeps.

    Beeps are the broadcasts by which a circle's computers find each other. They are ignored here.
    """

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._board = service.invitation_board

    async def start(self) -> None:
        """Begin to listen, unless this peer uses no local network."""
        if (lan := self._service.local_network) is not None:
            lan.circle_port.receivers.append(self.on_datagram)

    def on_datagram(self, data: bytes, sender: str) -> None:
        """List the invitation in a datagram from an IP address, if it is one."""
        invitation = parse_invitation(data)
        if invitation is None or invitation.steward == self._context.keyring.id:
            return
        # The sender's address is what the owner would dial, so it must be one on a home network.
        if is_wifi_host(sender, allows_loopback=self._context.settings.allows_loopback):
            self._board.hear(invitation, sender)
