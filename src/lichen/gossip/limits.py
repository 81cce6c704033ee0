"""The bounds of the core: each has a unit in its name and one sentence why it is what it is.

The wire room has limits of its own for frames and calls; these are about what peers agree on.
"""

# The replication set.

GRAPH_DEBOUNCE_S = 0.15
"""Follows arrive in bursts while feeds are fetched; the JavaScript peers wait as long."""

HOPS_LIMIT = 10
"""A person's setting beyond this means "everybody" and is cut to it."""

MEMBERS_MAX = 2_000
"""Feeds fetched for being in a private group: any member can add others, who can add others."""

# Epidemic broadcast trees.

STALL_S = 3.0
"""A peer that promised messages and sent none for so long loses the feed to another peer."""

FEED_STALL_S = 20.0
"""The same for one feed while the peer sends other feeds: it may only be waiting for its turn."""

BROKEN_PROMISES_MAX = 3
"""A peer that broke its word on a feed so often is asked for it only when nobody else can be."""

LIAR_RETRY_S = 60.0
"""How long such a peer is left alone before it is asked once more."""

RESYNC_S_MIN = 1.0
"""Between two notes that ask for a feed anew after a gap, so that a peer cannot make us chatter."""

UNKNOWN_FEEDS_MAX = 5_000
"""Feeds a peer may mention that we do not replicate; more of them are not remembered."""

NOTES_PER_FRAME_MAX = 2_000
"""About 130 kB of JSON: every peer's frame limit allows it, and it is written at one go."""

NOTE_BYTES_MAX = 4 * 1024 * 1024
"""A longer object of notes is not read: it would name some 60,000 feeds in one frame."""

EBT_ANSWER_S_MAX = 15.0
"""Without the other's first notes after so long, feeds are asked for one by one instead."""

EBT_NOTES_S_MAX = 600.0
"""The same while first notes are under way: at 1,200 bit/s those of 200 feeds take 80 s."""

EBT_NOTE_S = 1.0
"""The time that one of our first notes may take to reach the peer, which cannot answer before."""

EBT_SESSIONS_MAX = 20
"""Times a peer may begin ebt.replicate anew on one connection: each one costs a whole clock."""

EBT_RETRY_S = 10.0
"""An ended ebt.replicate call of ours is opened again after so long."""

EBT_RETRIES_MAX = 5
"""And no more often than this on one connection: the remote peer seems not to like it."""

SAVE_CLOCK_S = 60.0
"""How often a peer's clock is written down during a session: losing it costs only bandwidth."""

# Invalid messages.

FAULTS_MAX = 10
"""Feeds with invalid messages on one connection, after which nothing more is taken from it."""

MALFORMED_MAX = 100
"""Items on one connection that are neither message nor notes, after which it is closed."""

# The way in and the way out.

PENDING_MESSAGES_HIGH = 4_000
"""Messages of one connection waiting for the store; above it nothing is read from the peer. With
half as many the store ran dry between two of its steps: a first sync took a tenth longer."""

PENDING_MESSAGES_LOW = 2_500
"""Reading goes on below this."""

PENDING_BYTES_HIGH = 4 * 1024 * 1024
"""Their size: 4,000 of the longest messages would be 96 MB; above it nothing is read either."""

PENDING_BYTES_LOW = PENDING_BYTES_HIGH // 2
"""And reading goes on only from here down."""

INGEST_BATCH_MAX = 1_000
"""Messages in one ``Ingest``: more would hold up the other peers' messages in the store."""

INGEST_RETRY_S = 10.0
"""After a failed write (a full disk) nothing is asked for anew for so long."""

MESSAGES_RUN_MAX = 200
"""Messages in one ``SendMessages``: between two runs of a long feed, news get their turn."""

QUEUED_BYTES_LOW = 128 * 1024
"""Below this a pipe has room: the next run of messages may follow. Notes wait above it, too: they
are merged meanwhile, so waiting costs no memory."""

DRAIN_S_MAX = 180.0
"""A peer that reads less than a run of messages in so long holds memory for nothing."""

# createHistoryStream.

HISTORY_ASKED_MAX = 256
"""Streams we hold open at one peer; of these an eighth goes round among the feeds left over."""

HISTORY_ROUND_S = 60.0
"""Pause before a feed whose stream has ended is asked for again."""

HISTORY_DOUBLINGS_MAX = 6
"""How often that pause doubles for a feed that the peer does not serve: up to about an hour."""

HISTORY_SERVED_FRIEND_MAX = 256
"""Streams catching up at once for a peer that we replicate; further ones wait their turn."""

HISTORY_SERVED_STRANGER_MAX = 8
"""The same for a stranger."""

HISTORY_KEPT_FRIEND_MAX = 5_000
"""Streams open in all (catching up, live and waiting): old peers open one per feed."""

HISTORY_KEPT_STRANGER_MAX = 1_000
"""The same for a stranger."""

# Calls and connections.

CALLS_BURST_MAX = 6_000
"""Calls a peer may make at one go: an old peer asks for every feed it wants."""

CALLS_PER_S_MAX = 100.0
"""And how many more per second; a peer that calls faster is closed."""

PING_S = 300.0
"""The ball of gossip.ping is held so long; the JavaScript peers do the same."""

PING_S_MIN = 10.0
"""A caller may ask for a shorter time, but not shorter than this."""

PING_S_MAX = 1_800.0
"""Nor for a longer one than this."""

PING_ANSWER_S_MIN = 1.0
"""Pings that come faster than this are not answered."""

IDLE_S_MAX = 600.0
"""Nothing at all from a peer for so long: the connection is dead (the JavaScript timeout)."""

TEST_S_MAX = 5.0
"""A connection that may be dead is asked for a sign of life; without one for so long it is closed.
A peer that is only busy loses little by it: it is dialled again at once."""

CONNECTIONS_MAX = 128
"""Connections in all; further callers are turned away in the handshake."""

SIMULTANEOUS_S = 5.0
"""Two peers that dialled each other within this time keep one connection by a fixed rule."""

# Dialling.

DIAL_S_MAX = 30.0
"""A dial that has neither connected nor failed by then counts as failed."""

DIALS_MAX = 8
"""Dials under way at once, besides those that a person asked for. Offered addresses of strangers
have as many of their own, so that they hold up nobody else."""

ASKED_DIALS_MAX = 128
"""Dials under way that a person asked for: a program that asks for more must not use up the sockets
of this process."""

NEXT_ADDRESS_S = 1.0
"""A peer that has not answered at one address for so long is also dialled at the next one."""

NO_WAY_RETRY_S = 60.0
"""Wait after a dial that failed for want of a network. Its return is told, and then all is dialled
at once; this is for a return that nobody noticed."""

BACKOFF_S_MIN = 1.0
"""Wait after a first failure; doubled with each further one."""

BACKOFF_S_MAX = 3 * 3600.0
"""The longest wait: an address that brings nothing costs about nine dials a day."""

FRIEND_WAIT_S_MAX = 600.0
"""The same for friends, joined rooms and whom a person asked for in this run."""

SCOUT_WAIT_S_MIN = 30.0
"""First wait of a stranger's offered address, four times longer each time: most are dead."""

SCOUT_S = 100.0
"""Average time between dials to such addresses, however many there are: 864 a day."""

SCOUTS_BURST_MAX = 256
"""And how many may be dialled at one go: the whole short list."""

LASTING_S = 3600.0
"""A connection that lasted so long resets the wait although it brought nothing: it was cheap."""

STEADY_S = 10.0
"""A connection that lasted so long was a success, and the failures before it are forgotten."""

ADDRESSES_MAX = 10_000
"""Addresses kept; further ones are not remembered by the core."""

# Neighbours.

LINKS_MAX = 8
"""Dialled links: each costs one note for every message, and further ones gain little time."""

LINKS_METERED_MAX = 4
"""The same on a metered line: half the notes, and still two carriers for most feeds."""

CHOSEN_LINKS_MIN = 2
"""Places left however many links a person asked for: one for a friend, and one to take turns."""

NEW_NEIGHBOUR_S = 24 * 3600.0
"""Between two unknown peers that replace a link: with 10,000 feeds each costs 1.2 MB of notes."""

TRIAL_S = 3600.0
"""Such a peer is the last to lose its place for so long, so that it can bring what it has."""

TURN_S = 600.0
"""Between two turns of friends and saved addresses that have no place and brought nothing new."""

TURN_S_PER_EMPTY_FEED = 10.0
"""Feeds of which we hold nothing are noted on every connection: this keeps turns at 1 MB a day."""

GAIN_SHARE_MIN = 0.005
"""Share of the wanted feeds by which a peer must be better to replace a link: that costs notes."""

COMPARE_S_MIN = 1.0
"""Between two comparisons of all candidates with the weakest link, however often peers call."""

REVIEW_S = 10.0
"""Candidates are judged anew so long after a change: follows and notes come in bursts."""

MASS_FAILURE_S = 10.0
"""Half of the neighbours lost within this time have a common cause."""

SEARCH_S = 30.0
"""How long more dials are allowed after that, after sleep and in a new network."""

SEARCH_DIALS_MAX = 48
"""Dials under way then: enough to fill all places if four of five addresses stay silent."""

SILENT_S = 1.5
"""A tested connection without a sign of life for so long is dialled anew while the test goes on."""

OFFERS_LISTED_MAX = 256
"""Offered addresses of friends, and of others, that are compared: about a millisecond of work."""

OFFERS_PER_PEER_MAX = 4
"""Offered addresses of one peer: anybody may publish wrong ones."""

CLOCKS_KEPT_MAX = 1_000
"""Peers of which it is remembered what they carry: 1.3 MB with 10,000 feeds."""

ESTIMATE_FEEDS_MAX = 1_000
"""With more wanted feeds an estimate goes through our friends alone, or it would read all edges."""

CANDIDATES_SHOWN_MAX = 50
"""Candidates that are explained: more than a person reads."""

# Peers nearby.

STAGED_S_MAX = 10.0
"""A peer that was not announced for so long has left; peers announce themselves every 1 or 2 s."""

STAGED_PEERS_MAX = 200
"""Peers shown as nearby: more than a large room holds; of a flood of made-up ones no more count."""

STAGED_ADDRESSES_MAX = 4
"""Addresses of one of them: a machine has few interfaces, and anybody may announce wrong ones."""

# The own feed's recovery.

GUARD_PEERS_MIN = 2
"""Peers that must have been asked for the own feed before anything is published on it."""

GUARD_QUIET_S = 10.0
"""And nothing new may have come for the own feed for so long."""

GUARD_GONE_S = 24 * 3600.0
"""A peer that claims more of the own feed than came, and left, is waited for this long: an honest
one is back within a day as a rule, and a liar shall not forbid us to write for ever."""

CLOSE_REASONS_MAX = 200
"""Different reasons that are counted; peers and operating systems word some of them."""

OTHER_CALLS_MAX = 64
"""Calls besides createHistoryStream that a peer may have open: ebt, pings, and what it tries."""

# Blobs.

BLOB_BYTES_MAX = 5 * 1024 * 1024
"""A blob is smaller than this, as JavaScript peers want it, unless the owner raises the limit."""

BLOB_FRAME_BYTES = 64 * 1024
"""Bytes of a blob in one frame, as JavaScript peers send them."""

BLOB_RUN_BYTES = 2 * BLOB_FRAME_BYTES
"""Bytes in one ``ReadBlob``: messages and other blobs take their turn after it."""

SYMPATHY_HOPS_MAX = 3
"""A blob is looked for on behalf of others only this many hops away from who wants it."""

PUSH_PEERS_MIN = 3
"""So many peers that we replicate must have a pushed blob; then others can get it without us."""

PUSHES_MAX = 1_000
"""Blobs that are being pushed; the oldest gives way."""

WANTS_OWN_MAX = 1_000
"""Blobs wanted by the people here; the oldest is forgotten: it is wanted again when shown again."""

WANTS_FORWARDED_MAX = 500
"""Blobs looked for on behalf of one peer at once."""

FORWARDED_BYTES_MAX = 256 * 1024 * 1024
"""Size of the blobs fetched on behalf of one peer in one run: its friends cannot fill our disk."""

WANTS_REMEMBERED_FRIEND_MAX = 5_000
"""Wants of a peer that we replicate, remembered in order to tell it when the blob is here."""

WANTS_REMEMBERED_STRANGER_MAX = 100
"""The same for a stranger."""

WANTS_BYTES_MAX = 1024 * 1024
"""A longer object of wants is not read: it would name some 16,000 blobs in one frame."""

WANTS_PER_FRAME_MAX = 2_000
"""About 120 kB of JSON."""

WANT_CALLS_MAX = 20
"""Times a peer may call createWants on one connection: each one costs the whole set."""

BLOBS_PER_HAS_MAX = 1_000
"""Ids in one blobs.has or blobs.size."""

BLOBS_SERVED_FRIEND_MAX = 1_000
"""Blobs a peer may ask for before it has the first: JavaScript peers ask for all at once. They
are served one after the other."""

BLOBS_SERVED_STRANGER_MAX = 32
"""The same for a stranger."""

DOWNLOADS_MAX = 8
"""Blobs fetched at once, one from each peer: so many times ``BLOB_BYTES_MAX`` may wait for the
disk, of each peer one."""

DOWNLOAD_STALL_S = 20.0
"""A blob of which nothing came for so long is asked of another peer."""

DOWNLOAD_S_MAX = 600.0
"""The time for each ``BLOB_BYTES_MAX`` of a blob, after which it is given up: some 9 kB/s."""

BLOB_LIES_MAX = 3
"""Blobs with wrong bytes on one connection, after which no blob is taken from it."""

BLOB_RETRY_S = 60.0
"""A peer that failed to give a blob, or a disk that failed to take one, is tried again later."""

BLOB_FRESH_S = 3_600.0
"""A blob that came within this time is thrown away after all others: it may be on an open page."""

# Rooms

ATTENDANTS_MAX = 20_000
"""Attendants remembered of one room: about 3 MB, and twenty times what our server is sized for."""

ATTENDANCE_REPORT_S = 1.0
"""Changes in rooms are reported together, because open pages are drawn again for each report."""

METADATA_BYTES_MAX = 64 * 1024
"""What a room says of itself: a name, a description and a few features."""

NOTICE_BYTES_PER_CALL = 8 * 1024
"""So much of a room's list counts as one call: ssb-room sends the whole list at every change."""

REFUSED_TUNNELS_MAX = 20
"""Strangers shown as having tried to connect through one room; the oldest is dropped."""

ROOM_QUIET_S_MAX = 60.0
"""Between tests of a quiet room. Routers drop idle connections, and then nobody can reach us."""
