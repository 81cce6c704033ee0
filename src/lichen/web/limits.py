"""The web app's limits, each with its reason."""

LINK_S_MAX = 60.0  # the lifetime of a one-time link: enough for a slow browser to start
LINKS_MAX = 20  # unused links at once; the oldest is evicted
SESSIONS_MAX = 30  # signed-in browsers; the least recently used is evicted
SESSION_DAYS = 30  # a browser that is unused this long must sign in again
FORM_BYTES_MAX = 1 << 20  # a post has 8 KiB; an accidental paste still comes back whole
TYPED_BYTES_MAX = 9 * FORM_BYTES_MAX  # the same when encoded: one character can be %E2%9A%A1
UPLOAD_BYTES_MAX = 128 << 20  # photographs of 200 megapixels, which are then scaled down
BODY_BYTES_MAX = UPLOAD_BYTES_MAX + TYPED_BYTES_MAX  # a picture with its text
FORM_FIELDS_MAX = 100  # our largest form has a dozen
ONCE_MAX = 1_000  # forms remembered, so that one sent twice counts once
WATCHES_PER_PAGE_MAX = 40  # a page has four or five, and one for each place
NUMBER_S_MAX = 0.3  # a page waits this long for its navigation counters; late ones arrive live
PAGES_LIVE_MAX = 200  # pages with live updates at once; more get 503
LIVE_CALM_S_MIN = 0.05  # the shortest interval between updates: nobody reads faster
LIVE_FLOOD_S_MIN = 1.0  # the same while messages arrive by the hundred
LIVE_FOLD_S_MAX = 5.0  # the longest that an update waits for the newest message to be indexed
BEHIND_TOLD_MIN = 200  # a smaller backlog is indexed before anybody could read a notice
PING_S = 30.0  # the keep-alive interval of an idle event stream
SHUTDOWN_S_MAX = 2.0  # the grace period for open pages
FILES_ASKED_MAX = 16  # per message, so that showing one cannot trigger hundreds of requests
FILES_KNOWN_MAX = 4_000  # files whose type is cached: a few hundred pages
FILES_WATCHED_MAX = 300  # files that one open page waits for
