"""The limits of hosting, each with its reason."""

from lichen.web.limits import MEMBER_UPLOAD_BYTES_MAX
from lichen.words.words import DAY_S, HOUR_S

MEMBERS_DEFAULT = 50  # a street, in 1 GB of memory
MEMBERS_MAX = 200  # the most that a host can choose: one event loop serves them all
QUOTA_BYTES_DEFAULT = 200 * 10**6  # some hundred scaled photos
QUOTA_BYTES_MIN = 10**6  # less would not hold one photo
NOTICE_DAYS_DEFAULT = 30  # longer than a holiday
SIGN_IN_S_MAX = DAY_S  # the lifetime of a sign-in link
DELIVERY_S_MAX = DAY_S  # in which a browser can fetch a session whose cookie was lost on the way
WORDS_DELAY_S = 3 * DAY_S  # time to notice a session that a stolen link or code has opened
PAIRING_KEPT_S = HOUR_S  # after a code has expired, so that both browsers can say what happened
ADDED_NOTICE_S = 14 * DAY_S  # that pages tell of an added browser: a tablet may lie unused
ADDED_NOTICES_MAX = 5  # of one member: more would fill the screen
CONSENT_S_MAX = 7 * DAY_S  # the lifetime of a link to move here: one must first move out
REFUSED_S_MAX = 60 * DAY_S  # a refused request is kept this long, as a steward can reconsider
CARRY_S_MAX = 14 * DAY_S  # in which phones come along from the Wi-Fi, whose cookies can be stolen
TICKET_S_MAX = 600.0  # between showing the button to a new address, and pressing it
WORDS_REQUEST_S_MAX = 7 * DAY_S  # to visit the host, who then shows the words
AWAY_S_MIN = DAY_S  # a host that is away for longer may have been given up; a night does not count
AWAY_S_MAX = 7 * DAY_S  # after this, it may have been restored from a disk that it cannot see
SILENT_S_MIN = DAY_S  # before a standby's Home speaks of a silent host; a night does not count
STANDBY_SYNC_S_MAX = 7 * DAY_S  # after this, a standby lacks enough to be worth a warning
OLD_HOST_S_MAX = 8.0  # for a host's site to answer, while a standby waits to take over
SEEN_SAVE_S = HOUR_S  # between writes of when phones could connect, which would wear the disk
DISK_S_MAX = 10.0  # for the backup disk to spin up, before it counts as missing
MINUTES_S_MAX = 5.0  # that a member's message waits for minutes which their host has
POSTPONED_S = 3 * DAY_S  # that "Not now" lasts, so that the offer returns while it still works
NETWORK_CHECK_S = 5.0  # between checks that the computer is still on the Wi-Fi
ROUTERS_MAX = 4  # that are known to be one Wi-Fi: a mesh, or a router that was replaced
PEOPLE_PER_BROWSER_MAX = 12  # whose cookies are looked up: more than a household has
SESSIONS_MAX = 30  # of one member; the least recently used is ended
FIRST_SYNCS_MAX = 2  # at once: more would slow everybody's pages down
FIRST_SYNC_S_MAX = 120.0  # after this, a slow one no longer holds up the next
JOIN_S_MAX = 30.0  # for a newcomer to join once a slow first sync has ended
HANDOVER_S_MAX = 60.0  # for a member's last messages to reach the host, before another attempt
RETRY_S = 60.0  # before a peer that has failed is opened again
ASK_S = 5.0  # between attempts to forward a request
CHECK_S = 60.0  # between checks for the end of hosting, and for folders to delete
HOLD_S = 20.0  # how long a waiting page's request is held
FORM_BYTES_MAX = 8192  # what a stranger may send: a name and a note, or 24 words
UPLOAD_BYTES_MAX = MEMBER_UPLOAD_BYTES_MAX  # what a member may send at once
ATTEMPTS_MAX = 60  # forms from one address in a period: a whole street can share one Wi-Fi
ATTEMPTS_S = 600.0  # that period
ADDRESSES_MAX = 10_000  # addresses whose attempts are counted
CALLER_CHECK_S = 20.0  # between checks of a computer at the site; proxies end idle ones after 60
CALLER_GRACE_S = 5.0  # for a removed member's computer to fetch the news of it
CALLS_MAX = 600  # of computers at one address in a period: each that waits makes about 30
REQUESTS_PER_ADDRESS_MAX = 10  # of computers in a period: the host signs a message for each
JOURNAL_PAUSE_S = 1.0  # between two writes, so that a burst of messages costs one flush
JOURNAL_CHECK_S = 5.0  # between looks at the backup disk and for new pictures, if nobody writes
JOURNAL_SLOW_S = 30.0  # for one round of writing, before the host is told that the disk is slow
JOURNAL_AGE_S_MAX = 60.0  # since the last finished round, before the backups count as failing
JOURNAL_ENTRY_BYTES_MAX = 1 << 18  # of messages in one entry: what a damaged line costs
JOURNAL_PICTURE_BYTES_MAX = 4 * 10**6  # in one round, so that messages never wait long behind them
