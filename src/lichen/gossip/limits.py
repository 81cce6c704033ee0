"""The limits of the core, each with its unit in its name and the reason for its value.

The package ``wire`` has its own limits for frames and calls.
"""

# The replication set.

GRAPH_DEBOUNCE_S = 0.15
"""Follows arrive in bursts while feeds are fetched; the JavaScript peers wait as long."""

PARTING_S = 20.0
"""How long somebody nearby stays connected once no circle is shared, so that they learn why."""

RESTORED_BLOCK_S = 60.0
"""How long a privately blocked peer stays connected during a restore, to bring shared circles."""

HOPS_LIMIT = 10
"""A higher setting means "everybody" and is clamped to this."""

MEMBERS_MAX = 2_000
"""Feeds fetched for being in a private group: any member can add others, who can add others."""

CARRIED_FEEDS_MAX = 2_000
"""Feeds that a host fetches for one member: two of the largest circles."""
COMPARED_FEEDS_MAX = 2_000
"""Feeds that are noted in every session, at some 60 bytes each; the latest requested count."""

# Epidemic broadcast trees.

STALL_S = 3.0
"""A peer that claims messages and sends none for this long loses the feed to another peer."""

FEED_STALL_S = 20.0
"""Like ``STALL_S``, for one feed while the peer sends others: it may only await its turn."""

BROKEN_PROMISES_MAX = 3
"""After this many failures to send a feed, a peer is asked for it only as a last resort."""

LIAR_RETRY_S = 60.0
"""The wait before a peer that has reached ``BROKEN_PROMISES_MAX`` is asked for the feed again."""

RESYNC_S_MIN = 1.0
"""The interval between repeated requests after a gap, so that a peer cannot make us flood it."""

UNKNOWN_FEEDS_MAX = 5_000
"""Feeds a peer may mention that we do not replicate; more of them are not remembered."""

REMINDERS_PER_SESSION_MAX = 3
"""Notes in one session for a feed that the peer has declined, each for further messages."""

REMINDED_SESSIONS_MAX = 3
"""Sessions that note a declined feed again, after which the peer evidently does not want it."""

NOTES_PER_FRAME_MAX = 2_000
"""About 130 kB of JSON, which fits every peer's frame limit and is written at once."""

NOTE_BYTES_MAX = 4 * 1024 * 1024
"""A longer object of notes is not read: it would name some 60,000 feeds in one frame."""

EBT_ANSWER_S_MAX = 15.0
"""Without the peer's first notes after this long, feeds are requested one by one instead."""

EBT_NOTES_S_MAX = 600.0
"""The longest wait for first notes: at 1,200 bit/s, those of 200 feeds take 80 s."""

EBT_NOTE_S = 1.0
"""The time that one of our first notes may take to reach the peer, which cannot answer before."""

EBT_SESSIONS_MAX = 20
"""Times a peer may restart ebt.replicate on one connection: each costs a whole clock."""

EBT_PAUSE_S = 1.0
"""The least time between a session in which we sent messages and the next with the same peer.

ssb-db2 stores received messages up to 0.5 s later.
"""

EBT_RETRY_S = 10.0
"""The delay before an ended ebt.replicate call of ours is reopened."""

EBT_RETRIES_MAX = 5
"""Times that ebt.replicate is reopened on one connection; then the peer evidently refuses EBT."""

SAVE_CLOCK_S = 60.0
"""How soon a peer's clock is saved during a session, once it names further feeds."""

RESAVE_CLOCK_S = 3_600.0
"""How soon a peer's clock is saved again during a session, if only sequences have changed.

After a crash, a clock only says which feeds the peer has.
"""

# Invalid messages.

FAULTS_MAX = 10
"""Feeds with invalid messages on one connection, after which it is closed."""

MALFORMED_MAX = 100
"""Items on one connection that are neither message nor notes, after which it is closed."""

# Flow control.

PENDING_MESSAGES_HIGH = 4_000
"""Messages of one connection waiting for the store, above which reading pauses.

With half as many the store ran dry between steps, and a first sync took a tenth longer.
"""

PENDING_MESSAGES_LOW = 2_500
"""Messages of one connection waiting for the store, at or below which reading may resume."""

PENDING_BYTES_HIGH = 4 * 1024 * 1024
"""Like ``PENDING_MESSAGES_HIGH`` in bytes, since 4,000 of the longest messages would be 96 MB."""

PENDING_BYTES_LOW = PENDING_BYTES_HIGH // 2
"""Bytes of one connection waiting for the store, at or below which reading may resume."""

PENDING_TRUSTED_FACTOR = 2
"""Multiplies the limits of pending messages and bytes for a trusted peer.

A long log needs large commits to write little.
"""

INGEST_BATCH_MAX = 1_000
"""Messages in one ``Ingest``: more would hold up the other peers' messages in the store."""

INGEST_RETRY_S = 10.0
"""After a failed write, as on a full disk, nothing is requested again for this long."""

MESSAGES_RUN_MAX = 200
"""Messages in one ``SendMessages``. New messages are sent between the runs of a long feed."""

QUEUED_BYTES_LOW = 128 * 1024
"""Below this the send buffer has space for the next run of messages.

Above it notes wait too; they are merged meanwhile, so waiting costs no memory.
"""

DRAIN_S_MAX = 180.0
"""A peer that reads less than one run in this time only ties up memory."""

# createHistoryStream.

HISTORY_ASKED_MAX = 256
"""Streams we hold open at one peer; an eighth of them rotate among the remaining feeds."""

HISTORY_ROUND_S = 60.0
"""Pause before a feed whose stream has ended is asked for again."""

HISTORY_DOUBLINGS_MAX = 6
"""How often ``HISTORY_ROUND_S`` doubles for a feed that is not served: up to about an hour."""

HISTORY_SERVED_FRIEND_MAX = 256
"""Streams catching up at once for a peer that we replicate; further ones wait their turn."""

HISTORY_SERVED_STRANGER_MAX = 8
"""Streams catching up at once for a stranger."""

HISTORY_KEPT_FRIEND_MAX = 5_000
"""Streams open in all (catching up, live and waiting): old peers open one per feed."""

HISTORY_KEPT_STRANGER_MAX = 1_000
"""Streams open in all for a stranger."""

# Calls and connections.

CALLS_BURST_MAX = 6_000
"""Calls a peer may make in a burst, such as one for each blob that it wants."""

CALLS_PER_S_MAX = 100.0
"""The sustained rate of calls; a peer that exceeds it is disconnected."""

HISTORY_CALLS_BURST_MAX = 70_000
"""Calls of createHistoryStream, which count apart: a pub without EBT makes one for every feed."""

HISTORY_CALLS_PER_S_MAX = 250.0
"""The sustained rate of createHistoryStream calls.

go-ssb and scuttlego may ask for all feeds again every five minutes.
"""

PING_S = 300.0
"""The interval of gossip.ping, as in JavaScript peers."""

PING_S_MIN = 10.0
"""The shortest ping interval that a caller may ask for."""

PING_S_MAX = 1_800.0
"""The longest ping interval that a caller may ask for."""

PING_ANSWER_S_MIN = 1.0
"""Pings that come faster than this are not answered."""

CLOCK_READINGS_MAX = 1_000
"""The peers whose time of day is remembered; the oldest reading is dropped first."""

CLOCK_MS_MAX = 10**13
"""A ping with a later Unix time, after the year 2286, is no reading of a clock."""

IDLE_S_MAX = 600.0
"""A connection that is silent for this long is dead (the JavaScript timeout)."""

TEST_S_MAX = 5.0
"""A probed connection is closed after this time. A busy peer loses little: it is redialled."""

CONNECTIONS_MAX = 128
"""Connections in all; further callers are refused in the handshake."""

AFTER_PAUSE_S = 15.0
"""The time for an outstanding answer after we have paused a connection: as long as a call has."""
SIMULTANEOUS_S = 5.0
"""Two peers that dialled each other within this time keep one connection by a fixed rule."""

# Silent links.

PROBE_S = 35.0
"""Between probes of quiet links: 0.5 MB a day, and time to replace them all within a minute."""

REPLY_S = 3.0
"""A peer that is quiet for so long before and after we sent something is probed."""

PATIENCE_S = 4.0
"""The extra time for the answer to a routine probe. A busy peer or Tor may need it."""

SLOW_LINE_BYTES_PER_S = 4_000
"""A routine probe also waits for as long as the data ahead of it takes at this rate."""

REDIAL_S_MIN = 20.0
"""Between dials to peers whose links fell silent: longer than a dial's timeout."""

REDIAL_SHARE = 0.02
"""The wait between dials to peers whose links fell silent, as a share of the time since then.

That makes some 220 dials until the usual backoff takes over.
"""

# Dialling.

DIAL_S_MAX = 30.0
"""A dial that has neither connected nor failed by then counts as failed."""

DIALS_MAX = 8
"""Concurrent dials, besides those that the user asked for.

Offered addresses of strangers have a separate allowance of this size, so they delay nobody else.
"""

ASKED_DIALS_MAX = 128
"""Concurrent dials that the user asked for, so that a script cannot use up the sockets."""

NEXT_ADDRESS_S = 1.0
"""A peer that has not answered at one address for so long is also dialled at the next one."""

NO_WAY_RETRY_S = 60.0
"""The wait after a dial without a network, in case the network's return goes unreported."""

BACKOFF_S_MIN = 1.0
"""Wait after a first failure; doubled with each further one."""

BACKOFF_S_MAX = 3 * 3600.0
"""The longest wait: an address that brings nothing costs about nine dials a day."""

FRIEND_WAIT_S_MAX = 600.0
"""The longest wait for friends, joined rooms and peers that the user asked for in this run."""

SCOUT_WAIT_S_MIN = 30.0
"""First wait of a stranger's offered address, four times longer each time: most are dead."""

SCOUT_S = 100.0
"""Average time between dials to strangers' offered addresses, however many there are: 864 a day."""

SCOUTS_BURST_MAX = 256
"""Offered addresses of strangers that may be dialled in a burst: the whole shortlist."""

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
"""Dialled links on a metered line: half the notes, and still two carriers for most feeds."""

CHOSEN_LINKS_MIN = 2
"""Slots left however many links the user asked for: one for a friend, one for taking turns."""

NEW_NEIGHBOUR_S = 24 * 3600.0
"""Between two unknown peers that replace a link: with 10,000 feeds each costs 1.2 MB of notes."""

TRIAL_S = 3600.0
"""How long an unknown peer that has replaced a link is the last to lose its slot.

That lets it deliver what it has.
"""

TURN_S = 600.0
"""Between turns of friends and saved addresses that have no slot and brought nothing new."""

TURN_S_PER_EMPTY_FEED = 10.0
"""Feeds of which we hold nothing are noted on every connection: this keeps turns at 1 MB a day."""

GAIN_SHARE_MIN = 0.005
"""Share of the wanted feeds by which a peer must be better to replace a link: that costs notes."""

COMPARE_S_MIN = 1.0
"""Between two comparisons of all candidates with the weakest link, however often peers call."""

REVIEW_S = 10.0
"""The delay before candidates are ranked again, since follows and notes come in bursts."""

MASS_FAILURE_S = 10.0
"""Half of the neighbours lost within this time have a common cause."""

SEARCH_S = 30.0
"""How long more dials are allowed after a mass failure, after sleep and in a new network."""

SEARCH_DIALS_MAX = 48
"""Concurrent dials during ``SEARCH_S``.

That is enough to fill all slots if four of five addresses stay silent.
"""

SILENT_S = 1.5
"""A peer that has not answered its probe for this long is redialled while the probe continues."""

SILENT_AFTER_SLEEP_S = 0.5
"""Like ``SILENT_S`` after sleep, which few connections survive: some three usual round trips."""

OFFERS_LISTED_MAX = 256
"""Offered addresses of friends, and of others, that are compared: about a millisecond of work."""

OFFERS_PER_PEER_MAX = 4
"""Offered addresses of one peer: anybody may publish wrong ones."""

CLOCKS_KEPT_MAX = 1_000
"""Peers whose carried feeds are remembered: 1.3 MB with 10,000 feeds."""

ESTIMATE_FEEDS_MAX = 1_000
"""With more wanted feeds, estimates go only through our friends, or they would read all edges."""

CANDIDATES_SHOWN_MAX = 50
"""Candidates that are listed: more than a user reads."""

# Peers nearby.

STAGED_S_MAX = 10.0
"""A peer that was not announced for so long has left; peers announce themselves every 1 or 2 s."""

STAGED_PEERS_MAX = 200
"""Peers listed as nearby: more than a large hall holds, and a bound on fake announcements."""

STAGED_ADDRESSES_MAX = 4
"""Addresses of one nearby peer: a machine has few, and anybody may announce wrong ones."""

# The own feed's recovery.

GUARD_PEERS_MIN = 2
"""Peers that must hold the newest own message, and nothing newer, for the guard to lift itself."""

GUARD_CLAIMS_MAX = 256
"""Peers whose claims on the own feed are kept: twice as many as can be connected."""

PARTED_FELLOWS_MAX = 256
"""Disconnected fellows whose last notes are kept: more than one circle has computers."""

WITNESS_S_MAX = 24 * 3600.0
"""How long a disconnected peer counts as heard from. A host that is away longer may be behind."""

GUARD_QUIET_S = 10.0
"""How long nothing new may have come for the own feed before the guard lifts itself."""

GUARD_GONE_S = 24 * 3600.0
"""How long a disconnected peer's unmet claim on the own feed holds the guard.

An honest peer is usually back within a day, and a liar must not block publishing forever.
"""

PROOF_BYTES_MAX = 128 * 1024
"""The proof of a fork: two messages of the largest size, with every character escaped."""

CLOSE_REASONS_MAX = 200
"""Distinct close reasons that are counted; some are texts of peers or the operating system."""

OTHER_CALLS_MAX = 64
"""Calls besides createHistoryStream that a peer may have open: ebt, pings, and what it tries."""

# Blobs.

BLOB_BYTES_MAX = 5 * 1024 * 1024
"""Blobs must be smaller than this, as in JavaScript peers, unless the owner raises the limit."""

BLOB_FRAME_BYTES = 64 * 1024
"""Bytes of a blob in one frame, as JavaScript peers send them."""

BLOB_RUN_BYTES = 2 * BLOB_FRAME_BYTES
"""Bytes in one ``ReadBlob``: messages and other blobs take their turn after it."""

SYMPATHY_HOPS_MAX = 3
"""Wants of other peers are forwarded up to this many hops from their origin."""

PUSH_PEERS_MIN = 3
"""A push ends once this many replicated peers have the blob; others can then get it from them."""

PUSHES_MAX = 1_000
"""Blobs being pushed; the oldest is dropped."""

WANTS_OWN_MAX = 1_000
"""Blobs wanted by the user. The oldest is dropped, and wanted again when it is shown again."""

WANTS_FORWARDED_MAX = 500
"""Blobs wanted on behalf of one peer at once."""

FORWARDED_BYTES_MAX = 256 * 1024 * 1024
"""Size of the blobs fetched on behalf of one peer in one run: its friends cannot fill our disk."""

WANTS_REMEMBERED_FRIEND_MAX = 5_000
"""Wants of a replicated peer that are remembered, to notify it when the blob arrives."""

WANTS_REMEMBERED_STRANGER_MAX = 100
"""Wants of a stranger that are remembered."""

WANTS_BYTES_MAX = 1024 * 1024
"""A longer object of wants is not read: it would name some 16,000 blobs in one frame."""

WANTS_PER_FRAME_MAX = 2_000
"""Wants and haves in one frame: about 120 kB of JSON."""

WANT_CALLS_MAX = 20
"""Times a peer may call createWants on one connection: each one costs the whole set."""

WANT_ANSWER_S = 2.0
"""The wait for a peer's answer to a want, before createWants may be called again."""

WANT_RENEWALS_MAX = 4
"""Further createWants calls that we make on one connection.

ssb-blobs needs one, at a time that we can only guess.
"""

HAVES_REMEMBERED_FRIEND_MAX = 1_000
"""Blobs that a replicated peer has announced and that we do not want yet; the oldest is dropped."""

HAVES_REMEMBERED_STRANGER_MAX = 100
"""Blobs that a stranger has announced and that we do not want yet; the oldest is dropped."""

BLOBS_PER_HAS_MAX = 1_000
"""Ids in one blobs.has or blobs.size."""

BLOBS_SERVED_FRIEND_MAX = 1_000
"""Outstanding blob requests of a peer, served in turn: JavaScript peers ask for all at once."""

BLOBS_SERVED_STRANGER_MAX = 32
"""Outstanding blob requests of a stranger."""

DOWNLOADS_MAX = 8
"""Peers that we download from at once.

Of each, ``BLOB_BYTES_MAX`` and one more blob may be waiting for the disk.
"""

ASK_AHEAD_S = 0.75
"""A peer is asked for as much as it delivers in this time.

It must exceed the round trip to fill a line, and messages on a full line take this much longer.
"""

ASK_BYTES_MIN = BLOB_FRAME_BYTES
"""Small blobs are requested up to this sum at any rate: one at a time measures only the delay."""

REQUESTS_PER_DELIVERY = 3
"""Further concurrent requests that a peer gets for each blob with the right hash."""

REQUESTS_PER_PEER_MAX = BLOBS_SERVED_STRANGER_MAX
"""Concurrent requests to one peer, which may regard us as a stranger."""

REQUESTS_MAX = 64
"""With this many blob requests in all, only idle peers are asked: each may hold a file open."""

DOWNLOAD_CHECK_S = 0.5
"""Between checks of the running downloads for stalls, and for faster peers."""

RIVAL_S_MIN = 2.0
"""A rate is judged after this time, in which TCP speeds up. A rival must save as much."""

RIVAL_BACKOFF = 5
"""Multiplies the wait for a download's next rival after each one, since a loser wastes bytes."""

RIVAL_TRIAL_S_MIN = 10.0
"""If a download needs so much longer, an idle peer is tried although it is not known to be fast."""

RIVAL_TRIAL_BYTES_MIN = 1_000_000
"""The smallest blob for which an idle peer is tried although it is not known to be fast.

A peer sends some 300 kB before it learns that it has lost.
"""

TRANSFERS_REMEMBERED_MAX = 256
"""Blobs for which the time of the last byte is kept: more than are in transfer at once."""

DOWNLOAD_STALL_S = 20.0
"""A download that receives nothing for this long moves to another peer."""

DOWNLOAD_S_MAX = 600.0
"""The time for each ``BLOB_BYTES_MAX`` of a blob, after which it is given up: some 9 kB/s."""

BLOB_LIES_MAX = 3
"""Blobs with wrong bytes on one connection, after which no blob is taken from it."""

BLOB_RETRY_S = 60.0
"""The delay before retrying a peer that failed to deliver a blob, or a disk that failed."""

BLOB_FRESH_S = 3_600.0
"""A blob that arrived within this time is evicted last: it may be on an open page."""

BLOB_AHEAD_S_MAX = 300.0
"""How long a pushed blob can be ahead of its message, without counting as one of a stranger."""

# Rooms

ATTENDANTS_MAX = 20_000
"""Attendants remembered of one room: about 3 MB, and twenty times what our server is sized for."""

ATTENDANCE_REPORT_S = 1.0
"""Changes in rooms are reported together, because open pages are drawn again for each report."""

METADATA_BYTES_MAX = 64 * 1024
"""The size of a room's metadata: a name, a description and a few features."""

NOTICE_BYTES_PER_CALL = 8 * 1024
"""This much of a room's list counts as one call: ssb-room sends the whole list at every change."""

ROOM_HANGUP_S = 5.0
"""A room that hangs up this soon after a request for an absent peer gets no more such requests."""

UNNAMED_HANDSHAKES_MAX = 32
"""Handshakes at once through a room that names no callers. More would displace those of others."""

REFUSED_TUNNELS_MAX = 20
"""Strangers shown as having tried to connect through one room; the oldest is dropped."""

ROOM_QUIET_S_MAX = 60.0
"""Between probes of a quiet room. Routers drop idle connections, and then nobody can reach us."""
