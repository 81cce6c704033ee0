"""The paths of the host's own pages. All are closed to paired devices."""

HOSTING = "/settings/hosting"
WIFI = f"{HOSTING}/wifi"
ANYWHERE = f"{HOSTING}/anywhere"
PHONES = f"{HOSTING}/phones"
MOVE = f"{HOSTING}/move"
QUESTION = f"{HOSTING}/question"
WORDS = f"{HOSTING}/words"
