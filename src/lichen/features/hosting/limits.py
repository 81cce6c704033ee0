"""The limits of hosting, each with what it measures and why it has that size.

A host runs a peer for each of its members, who reach it from a phone through the host's site. Their
*words* are their secret key as recovery words, and a *session* is one signed-in browser. Names with
``_S`` are in seconds. Modules read them as ``limits.NAME``, so tests can replace them.
"""

from lichen.web.limits import MEMBER_UPLOAD_BYTES_MAX
from lichen.words.words import DAY_S, HOUR_S

# Members
MEMBERS_DEFAULT = 50
"""How many people a host takes unless its owner chooses: a street, in 1 GB of memory."""
MEMBERS_MAX = 200
"""The most members that a host can choose to take, since one event loop serves them all."""
QUOTA_BYTES_DEFAULT = 200 * 10**6
"""The space for each member's messages and uploads: some hundred scaled photos."""
QUOTA_BYTES_MIN = 10**6
"""The smallest quota that a host can choose. Less would not hold one photo."""
NOTICE_DAYS_DEFAULT = 30
"""From announcing the end of hosting until that end: longer than a holiday."""
CONSENT_S_MAX = 7 * DAY_S
"""The lifetime of a link to move here. The person must first move out of their old host."""
REFUSED_S_MAX = 60 * DAY_S
"""How long the key of a refused request is kept, since the circle's steward can reconsider."""

# Sessions
SIGN_IN_S_MAX = DAY_S
"""The lifetime of a sign-in link from the host."""
DELIVERY_S_MAX = DAY_S
"""How long a browser can fetch a session whose cookie was lost on the way."""
WORDS_DELAY_S = 3 * DAY_S
"""How long a session from a link or code may not see the words: time to notice a stolen one."""
WORDS_REQUEST_S_MAX = 7 * DAY_S
"""How long a member who has asked for their words has to visit the host, who shows them."""
PAIRING_KEPT_S = HOUR_S
"""How long an expired code for adding a browser is kept, so both browsers can say what happened."""
ADDED_NOTICE_S = 14 * DAY_S
"""How long a member's pages tell of an added browser. A tablet may lie unused for days."""
ADDED_NOTICES_MAX = 5
"""The most notices of added browsers for one member. More would fill the screen."""
PEOPLE_PER_BROWSER_MAX = 12
"""How many people's cookies are looked up in a shared browser: more than a household has."""
SESSIONS_MAX = 30
"""The most sessions of one member. For a new one, the least recently used is ended."""

# Addresses
CARRY_S_MAX = 14 * DAY_S
"""How long phones can bring a session from the Wi-Fi, where it can be stolen, to a new address."""
TICKET_S_MAX = 600.0
"""The time allowed between showing the button to a new address, and pressing it."""
POSTPONED_S = 3 * DAY_S
"""How long "Not now" stops the page that offers the new address to a phone on the Wi-Fi.

It is shorter than ``CARRY_S_MAX``, so that the offer can return while it still works.
"""
NETWORK_CHECK_S = 5.0
"""The time between checks that the computer is still on the neighbours' Wi-Fi."""
ROUTERS_MAX = 4
"""How many routers are remembered for one Wi-Fi, which may be a mesh or get a new router."""

# Absences of the host, and the standby: a member whose computer could take hosting over
AWAY_S_MIN = DAY_S
"""A host that is unreachable for longer may have been given up. A night must not count."""
AWAY_S_MAX = 7 * DAY_S
"""After this absence, the host may have been restored elsewhere from a disk that it cannot see."""
SEEN_SAVE_S = HOUR_S
"""The time between writes of when phones could last connect. More writes would wear the disk."""
DISK_S_MAX = 10.0
"""The time for the backup disk to spin up, before it counts as missing."""
SILENT_S_MIN = DAY_S
"""How long a host is silent before its standby's Home says so. A night must not count."""
STANDBY_SYNC_S_MAX = 7 * DAY_S
"""A standby that has not synced for this long lacks enough to be worth a warning."""
OLD_HOST_S_MAX = 8.0
"""The time for a host's site to answer, while a standby waits to take over."""

# Members' peers and the host's loops
MINUTES_S_MAX = 5.0
"""How long a member's message waits for a circle's newest minutes, which their host has."""
FIRST_SYNCS_MAX = 2
"""How many newcomers fetch their circle at once. More would slow everybody's pages down."""
FIRST_SYNC_S_MAX = 120.0
"""After this, a slow first sync goes on without holding up the next."""
JOIN_S_MAX = 30.0
"""The time for a newcomer to join the circle once a slow first sync has ended."""
HANDOVER_S_MAX = 60.0
"""The time for a leaving member's last messages to reach the host, before another attempt."""
RETRY_S = 60.0
"""The pause before a member's peer that has failed is opened again."""
ASK_S = 5.0
"""The longest pause between attempts to forward a request to join."""
CHECK_S = 60.0
"""The time between the host's checks, as for the end of hosting and for folders to delete."""
HOLD_S = 20.0
"""How long a request waits for a member's state to change. Unrelated to the hold of ``hold.py``."""

# Browsers at the site. An address is a visitor's IP address here.
FORM_BYTES_MAX = 8192
"""The largest form that a stranger may send: a name and a note, or 24 words."""
UPLOAD_BYTES_MAX = MEMBER_UPLOAD_BYTES_MAX
"""The most that a member may send at once."""
ATTEMPTS_MAX = 60
"""The most forms from one address in ``ATTEMPTS_S``. A whole street can share one Wi-Fi."""
ATTEMPTS_S = 600.0
"""The period in which attempts are counted."""
ADDRESSES_MAX = 10_000
"""How many addresses' attempts are counted before a new period begins early."""

# Callers: other computers that connect to the site. A restored host also accepts unknown ones,
# which may be members that its backup lacks, to take lost messages back.
CALLS_MAX = 600
"""The most calls from one address in ``ATTEMPTS_S``. One waiting computer makes about 30."""
REQUESTS_PER_ADDRESS_MAX = 10
"""The most requests to join from one address in ``ATTEMPTS_S``. Each costs the host a message."""
CALLER_CHECK_S = 20.0
"""The time between checks of a caller. Proxies end idle connections after 60 seconds."""
CALLER_GRACE_S = 5.0
"""The time for a removed member's computer to fetch the news of the removal."""
UNKNOWN_CALLERS_MAX = 32
"""The most unknown callers at once. One member among them is enough."""
UNKNOWN_CALLERS_PER_ADDRESS_MAX = 4
"""The most unknown callers from one address, so that one stranger cannot take all places."""
UNKNOWN_CALLER_S_MAX = 300.0
"""After this, an unknown caller makes room for another. It can dial again and go on."""
UNKNOWN_CALLER_CHECK_S = 1.0
"""The time between checks whether the returning minutes name an unknown caller as a member."""
GIVEN_MESSAGES_MAX = 100
"""How many messages an unknown caller is asked for at once, and how many wait in memory."""
HELD_BYTES_MAX = 1 << 15
"""The memory for an unknown caller's unanswered calls. Lichen's first ones take 2 kB."""
HELD_EVENT_BYTES = 200
"""What each unanswered call costs besides its text."""

# The journal: the file on the backup disk that gets new messages between two backups
JOURNAL_PAUSE_S = 1.0
"""The pause between two writes, so that a burst of messages costs one flush."""
JOURNAL_CHECK_S = 5.0
"""The time between looks at the backup disk and for new pictures, if nobody writes."""
JOURNAL_SLOW_S = 30.0
"""The time for one round of writing, before the host is told that the disk is slow."""
JOURNAL_AGE_S_MAX = 60.0
"""The time since the last finished round, before the backups count as failing."""
JOURNAL_ENTRY_BYTES_MAX = 1 << 18
"""The size of the messages at which an entry ends. A damaged line costs that much."""
JOURNAL_PICTURE_BYTES_MAX = 4 * 10**6
"""The size of the pictures in one round, so that messages never wait long behind them."""
