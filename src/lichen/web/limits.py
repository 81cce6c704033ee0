"""The web app's limits, each with its reason.

In a name, ``S`` means seconds. A *watch* is a query that an open page repeats to stay current, and
a *place* is an entry of the menu. A *hosted member* is somebody whose peer runs on a host's
computer, in one process with others, and who uses it at the host's *site*. A *device* is a browser
that is paired with a peer on another computer. A *room* is a server that relays connections.
"""

# Signing in on the peer's own computer (access.py)
LINK_S_MAX = 60.0  # the lifetime of a one-time link: enough for a slow browser to start
LINKS_MAX = 20  # unused links at once; the oldest is evicted
SESSIONS_MAX = 30  # signed-in browsers; the least recently used is evicted
SESSION_DAYS = 30  # a browser that is unused this long must sign in again

# Forms and uploads (forms.py, upload_budget.py)
FORM_BYTES_MAX = 1 << 20  # all text fields: a post has 8 KiB, but a long paste comes back whole
TYPED_BYTES_MAX = 9 * FORM_BYTES_MAX  # those fields when encoded: one character can be %E2%9A%A1
UPLOAD_BYTES_MAX = 128 << 20  # one file: photographs of 200 megapixels, which are then scaled down
MEMBER_UPLOAD_BYTES_MAX = 32 << 20  # what a hosted member may send at once: it is held in memory
UPLOADS_BYTES_MAX = 2 * MEMBER_UPLOAD_BYTES_MAX  # in memory for all peers; more wait on disk
UPLOADS_MAX = 16  # large forms that are handled at once: pictures are scaled one by one anyway
UPLOADS_KEPT_BYTES_MAX = MEMBER_UPLOAD_BYTES_MAX  # files of all forms that await a confirmation
SMALL_FORM_BYTES_MAX = 256 << 10  # needs no disk and never waits: any message without its files
BODY_BYTES_MAX = UPLOAD_BYTES_MAX + TYPED_BYTES_MAX  # a whole request: a picture with its text
FORM_FIELDS_MAX = 1_000  # the form for a change of identity has one for each entry that is left out
ONCE_MAX = 1_000  # forms remembered, so that one sent twice counts once

# Pages and their live updates (navigation.py, cards.py, live.py)
WATCHES_PER_PAGE_MAX = 40  # a page has four or five, and one for each place
NUMBER_S_MAX = 0.3  # a page waits this long for its navigation counters; late ones arrive live
NUMBER_BUSY_S_MAX = 0.03  # the wait for counters while many messages have yet to be indexed
CARDS_KEPT_MAX = 200  # rendered cards: some fifteen pages, 5 MB
PAGES_LIVE_MAX = 200  # pages with live updates at once; more get 503
LIVE_CALM_S_MIN = 0.05  # the shortest interval between updates: nobody reads faster
LIVE_FLOOD_S_MIN = 1.0  # the interval between updates while messages arrive by the hundred
LIVE_LATER_S = 0.5  # the delay of counters: by then an open chat has marked a message as read
LIVE_FOLD_S_MAX = 5.0  # the longest that an update waits for the newest message to be indexed
BEHIND_TOLD_MIN = 200  # unindexed messages that pages report: fewer are gone before anybody reads
PING_S = 30.0  # the keep-alive interval of an idle event stream
POLL_S_MAX = 20.0  # a poll waits this long for a change: few proxies give up within 30 s
WATCHES_BYTES_MAX = 256 << 10  # a page's list of watches: 300 missing files with keys take 27 kB

# The server on 127.0.0.1
IDLE_S_MAX = 300  # an idle connection stays this long: checking the owner of a new one takes 5 ms
SHUTDOWN_S_MAX = 2.0  # the grace period for open pages

# Files that texts link (files.py)
FILES_ASKED_MAX = 16  # per message, so that showing one cannot trigger hundreds of requests
FILES_KNOWN_MAX = 4_000  # files whose type is cached: a few hundred pages
FILES_WATCHED_MAX = 300  # files that one open page waits for

# Listeners for the network (connections.py, listeners.py)
CONNECTIONS_MAX = 192  # connections of strangers, who have sent no signed-in request
CONNECTIONS_USUAL = 8  # a browser opens six, and a few more for its service worker
CONNECTIONS_KNOWN_MAX = 400  # connections of all who are signed in: 50 phones at once
CONNECTIONS_EACH_MAX = 64  # connections of one who is signed in, with several browsers
REQUESTS_EACH_MAX = 96  # running requests of one who is signed in: they can outlive a connection
# With HTTP/2 a browser asks for up to 256 pictures at once, and the proxy connects for each.
PROXY_FACTOR = 5  # multiplies the limits on connections and requests, behind a reverse proxy
TLS_BUFFER_BYTES = 17 * 1024  # of each connection: one record, where asyncio takes 256 KiB
SITE_IDLE_S_MAX = 30  # an idle connection to a site stays this long: a new one via a room is slow
BACKLOG_MAX = 1024  # further connections, which wait in the system
CROWDED_S_MAX = 3.0  # while others wait, a stranger's connection that is older is closed

# Pairing a device
PAIRING_S_MAX = 300.0  # to enter a code, and again to confirm: enough to fetch the phone
GUESSES_MAX = 10  # wrong codes, after which the short code for typing is void; it has 40 bits
PAIRING_BYTES_MAX = 4096  # the only form that a stranger may send: a code and a name
DEVICES_MAX = 30  # paired at once; all are listed on one page
DEVICE_NAME_CHARACTERS_MAX = 60  # it fits into one line
