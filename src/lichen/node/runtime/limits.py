"""Limits of the running peer, each with its reason. Those of the protocol are in ``gossip``.

A name has its unit: ``_S`` is seconds, and a share is a fraction of 1. Terms in the comments:

    core      the code that decides what to send; ``Drained`` tells it that a link takes more
    link      one connection; a tunnel is a link that a room (a relay server) carries
    turn      one round of the event loop; during a long one, a stall, no socket is read
    run       consecutive messages of one feed
    view      an index of the stored messages, which is brought up to date (folded) later
    pub       a server that stores its members' feeds, and may have a thousand connections
    guest     a connection with the key of an invite or a poster (a link for asking to join)
    helper    a member whose computer takes the requests of a poster
    beep      a broadcast by which the computers of a private circle find each other nearby
    host      a computer that runs the peers of other people, its members
"""

# Connections and clocks
HANDSHAKE_S_MAX = 10.0  # the JavaScript peers give each step five seconds
DIAL_S_MAX = 15.0  # give up on a silent host before the user does
NEXT_ENDPOINT_S = 0.25  # between dials to the endpoints of one address, as in RFC 8305
ENDPOINTS_MAX = 16  # tried for one address: a name may have any number of IP addresses
MONITOR_S = 2.0  # between two checks of clocks and routes, which take some 60 µs each
SUSPENDED_S_MIN = 5.0  # a process that did not run for this long may have lost connections
BUSY_SHARE_MIN = 0.05  # a process that had this share of a processor was busy, not suspended
BEAT_S = 1.0  # between two checks for a stall of the loop; more would wake an idle phone too often
BEAT_LATE_S = 0.1  # a check that is later than this has found one; timers are never quite punctual
PACED_S_MAX = 0.05  # spent on the store's results in one turn; a pub sends each to all its members
CLOCK_ERROR_S = 1.0  # a smaller change of the wall clock is drift correction, not a step
CLOSE_S_MAX = 2.0  # a peer that does not read the remaining bytes is cut off
HANDSHAKES_MAX = 64  # incoming handshakes at once; beyond that the oldest is aborted
UNACCEPTED_MAX = 1024  # connections that the system queues: a pub's members all return at once
CONNECTIONS_MAX = 256  # open connections of any kind at once
# A link with more queued is full. This must not be above the core's own mark, or the core would
# wait for a Drained that does not come.
WRITE_BYTES_HIGH = 128 * 1024
WRITE_BYTES_LOW = 64 * 1024  # a full link is writable again at this level
UNSENT_BYTES_MAX = 64 * 1024  # queued in the kernel: new messages wait behind these, uncancellable
QUEUED_BYTES_MAX = 16 << 20  # a peer that asks for more without reading is cut off

# Reading and importing messages
RUN_BYTES_MAX = 512 * 1024  # one read of messages for one peer
SHORT_RUN = 8  # shorter runs are read in the event loop, which is quicker than a thread
FOLD_S_MAX = 2.0  # after this, a request is answered from what the views already have
LOCAL_STREAM_ITEMS = 100  # messages that a local stream reads at a time
NOTICES_WAITING_MAX = 1000  # a listener that falls further behind loses the oldest
NOTICES_PER_BATCH_MAX = 20  # notices for single messages of a batch; a larger one gives a count
LOCAL_CALLS_MAX = 1024  # open calls of one local program
# The messages that an import validates and writes at a time: some 50 ms, 12 MB. The newest
# signature of each run is verified at once, which with a hundred authors is one in 40.
IMPORT_BATCH = 4000
# The first batch is small, so that writing starts soon. Each next one is up to twice all earlier.
IMPORT_BATCH_FIRST = 1000
IMPORT_BLOCKS_AHEAD = 4  # blocks of lines that an import reads ahead: some 4 MB

# The local network
LAN_ANNOUNCE_S = 2.0  # as often as the JavaScript peers: one unseen for 10 s counts as gone
BEEP_CHECK_S = 1.0  # between looks for new members and networks, and for members who are gone
NEWCOMERS_MAX = 32  # permits kept, whose holders get slots in beeps: a member can sign any number
DATAGRAMS_PER_S_MAX = 200  # parsed per second on one port: a hundred peers send two each
DATAGRAMS_PER_SENDER_S_MAX = 20  # of these from one machine, so that it cannot drown out others

# Invites and rooms
GUESTS_PER_INVITE_MAX = 8  # connections at once with the key of one invite: a use takes a moment
GUESTS_PER_POSTER_MAX = 32  # a whole street may ask at once, and wait for the answer
HELPERS_ASKED_MAX = 10  # with one poster: the three in its link, and those that the room lists
GUEST_S_MAX = 30.0  # a guest has one call to make
ANSWER_S_MAX = 15.0  # for a room or a pub to answer a request of the user
TUNNEL_FRAME_BYTES = 64 * 1024  # one item of a tunnel: a room passes on only whole items
TUNNEL_HELD_BYTES_MAX = 1 << 20  # buffered for a paused tunnel before its whole room is paused

# Hosted members
FILES_MAX = 16_384  # open files of a host: some forty for each member, and the website's sockets
THREADS_MAX = 12  # for the queries and pages of a host and all its members
MEMBER_THREADS_MAX = 2  # of these for one member at once
UPLOADS_SHARE = 0.9  # of a member's quota may be filled by uploads; the rest is for messages
DISK_RESERVE_BYTES = 500_000_000  # kept free of blobs: 10,000 messages in each of 50 logs
CACHED_BLOB_BYTES_MAX = 200_000_000  # the fetched blobs of one member: some 500 photographs
# An upload that no message or draft names counts against the quota this long: its form may be open.
UNNAMED_S_MAX = 7 * 86_400
DAILY_BYTES_MAX = 2_000_000  # what a member may publish, at once or in a day: 2,000 chat messages
DAILY_BYTES_MIN = 50_000  # the same with a full quota: enough to answer, and to leave a circle
MEMBER_PICTURE_BYTES_MAX = 512 << 20  # address space for scaling: a photograph of any phone fits
