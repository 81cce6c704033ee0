"""The paths of the pages about hosting, for links and routes.

Those below ``HOSTING`` are for the host's owner, and are closed to the owner's paired phones.
"""

HOSTING = "/settings/hosting"
WIFI = f"{HOSTING}/wifi"
ANYWHERE = f"{HOSTING}/anywhere"
"""Helps to get a public address, which works beyond the Wi-Fi."""
PHONES = f"{HOSTING}/phones"
"""Sign-in links for the members whose phones have lost the address."""
MOVE = f"{HOSTING}/move"
"""Moves the host to another computer."""
QUESTION = f"{HOSTING}/question"
"""The question that the owner has to answer before anything is signed again."""
WORDS = f"{HOSTING}/words"
"""Shows a member their recovery words on the host's screen."""
TAKE_OVER = f"{HOSTING}/take-over"
"""Takes over the hosting of a circle whose host is gone."""
PROOF = "/reachable"
"""The page at the members' site with which a phone tests the public address."""
PUT_AWAY = "/notices/put-away"
"""Takes the form that dismisses a notice from ``standby/notices.py``."""
