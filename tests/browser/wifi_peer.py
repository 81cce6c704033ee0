"""``lichen``, taking loopback for a Wi-Fi."""

from lichen.cli.main import main
from lichen.features.hosting import networks

networks.find_networks = lambda: [networks.LocalNetwork("127.0.0.1", "aa:aa:aa:aa:aa:01")]

main()
