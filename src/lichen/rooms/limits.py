"""A server's fixed limits, each with its reason. Those that admins set are in ``policy``."""

from lichen.words.words import DAY_S

TICK_S = 0.5  # between checks of the database and the connections; a ban takes this long
BUSY_MS_MAX = 5000  # a command and the server wait this long for each other's transaction
REOPEN_S = 1.0  # between two attempts to open the database on a full disk
DISK_CHECK_S = 2.0  # between two checks that the disk has space
DISK_FREE_BYTES_MIN = 256 << 10  # a disk with less counts as full; a change needs less than this
TRIAL_WRITE_S = 60.0  # between two trial writes, while they succeed
TRIAL_WRITE_BYTES = 4096  # one block
PUB_RESERVE_BYTES = 4 << 20  # freed for a pub's start, which writes to five databases
LOGGED_AT_ONCE = 100  # changes of members and bans in one tick
SHARED_FILES_LISTED_MAX = 100  # of those that stay when a feed is deleted
ABSENT_FILES_MAX = 10_000  # refused for one feed without being stored: spam can name millions

NOTICES_S = 0.1  # arrivals and departures are batched this long, and sent in one write
LISTS_S = 10.0  # between two full lists: 1,000 lists of 1,000 ids are 56 MB
LISTENERS_AT_ONCE = 32  # notified before yielding to tunnels: a few milliseconds
HANDSHAKES_MAX = 1024  # after a restart all members come back at once
FILES_MAX = 65_536  # file descriptors requested; the usual 1,024 are too few
SILENT_S = 120.0  # a peer that is silent this long is probed
SILENT_S_MAX = 180.0  # and is disconnected after this long
OTHER_CALLS_MAX = 32  # open calls of a peer besides its tunnels
FRAMES_PER_S = 2000.0  # outside of tunnels; a faster peer is read more slowly
FRAMES_BURST = 4000.0  # a legacy peer asks for thousands of feeds when it connects
COSTLY_PER_S = 2.0  # calls that write, send a list or disturb another peer
COSTLY_BURST = 200.0  # a peer opens a tunnel to each friend when it connects
BULK_BYTES_PER_S = 1_000_000  # a peer that sends faster is in a bulk transfer
BULK_BYTES_BURST = 64_000  # unless it sends no more than this: a few messages
BULK_S = 0.02  # a bulk transfer ends after this long at a lower rate
GATHER_S = 0.005  # between reads in bulk: waking up costs more than passing on a few kilobytes
GATHER_BYTES = 100_000  # after a larger read the next follows at once, so speed is not limited

PAIR_TUNNELS_MAX = 8  # from one peer to another: one is usual, a friend link needs a second
STRANGER_TUNNELS_MAX = 32  # of non-members to one member, so that members still get through
UNENDED_MAX = 1024  # tunnels that were ended here and whose target has not confirmed it
QUEUE_BYTES_HIGH = 6 << 20  # queued for a slow peer before its senders pause: a whole blob
QUEUE_BYTES_LOW = 5 << 20  # the senders resume below this
QUEUE_BYTES_MAX = 12 << 20  # a tunnel that would queue more ends at once
TRICKLE_BYTES_MAX = 32 << 10  # a tunnel that adds less to a full queue is not what filled it
STALL_S_MAX = 2.0  # a sender's other tunnels wait this long; then the slow tunnel ends
STALL_ALONE_S_MAX = 60.0  # the same for a sender without other tunnels
BUFFERED_BYTES_MAX = 48 << 20  # in all connections; beyond it the largest holders are closed
BUFFER_CHECK_BYTES = 4 << 20  # received between two checks of the buffer total

GREETINGS_MAX = 2048  # connections to the HTTPS port whose name is not known yet
TICKETS_MAX = 384  # connections that wait for one name's owner: 50 phones open 300 at once
TICKET_S_MAX = 15.0  # for the owner to dial back, perhaps through Tor
PIPES_MAX = 8192  # connections to all lent names; each takes two files
NAME_PIPES_MAX = 1024  # to one name: the 592 that a host keeps open, and those that wait
NETWORK_PIPES_MAX = 640  # to one name from one address: all phones may share a router
PIPES_PER_S = 20.0  # new ones to one name from one address: each costs the host a TLS handshake
PIPES_BURST = 1200.0  # 50 phones open all their connections four times
PASSED_MAX = 2048  # connections to the operator's reverse proxy
PIECE_BYTES = 16 << 10  # held for each direction of a pipe: one TLS record
PIECE_S_MAX = 300.0  # a receiver that takes no piece for this long is disconnected
PIECE_CROWDED_S_MAX = 10.0  # the same for a browser, if a new connection needs its place
LAST_ANSWER_S_MAX = 10.0  # for the server to finish after the browser has
PROBE_S = 120  # TCP probes a silent pipe: phones vanish, and routers forget idle connections

INVITE_DAYS = 30  # the default lifetime of an invite
INVITE_USES_MAX = 10_000  # of one invite: as many as a server has members
PUBLIC_INVITES_MAX = 1000  # open invites of anonymous visitors; the oldest is evicted
ENDED_INVITES_KEPT = 200  # per maker, so that a late visitor learns why an invite has ended
LINKS_MAX = 20_000  # encrypted friend links of all members: 80 MB at most
LINKS_PER_MEMBER_MAX = 200  # beyond it, a member's links have the long form
LINK_BOX_CHARACTERS_MAX = 4000  # the longest friend link, encrypted and in base64
LINK_DAYS_MAX = 365  # the longest lifetime of a friend link
LINK_GRACE_DAYS = 30  # a request that was made on a link's last day can still be answered
LINK_GUESTS_MAX = 20  # who may connect because of one link; the oldest is evicted
HELPER_PROOFS_BYTES_MAX = 30_000  # of one peer: for the last ten posters of 18 circles
HELPERS_LISTED_MAX = 7  # of one poster: it has three, and some peers may be behind
LINE_CHARACTERS_MAX = 500  # a name, description, note or comment
NOTICE_CHARACTERS_MAX = 8000  # as long as a post
SIGN_IN_S_MAX = 600.0  # the lifetime of a challenge or an admin link
SOLUTION_S_MAX = 10.0  # an app signs a challenge without asking its user
CHALLENGES_MAX = 4096  # open at once; the oldest is evicted
SESSION_S_MAX = 7 * DAY_S  # then a browser signs in again
SESSIONS_MAX = 16  # browsers of one member; the oldest is evicted

BODY_BYTES_MAX = 128 << 10  # a notice in any script, percent-encoded
PAGES_PER_S = 2.0  # pages and new invites for one IP address: a QR code takes 20 ms
PAGES_BURST = 200.0  # a whole class behind one router opens its invites
CLIENTS_MAX = 4096  # IP addresses whose request rate is tracked
ROWS_PER_PAGE = 50  # of a list on the admin page


class TokenBucket:
    """Refills at ``per_s`` tokens a second, up to ``burst``. The caller supplies the time."""

    __slots__ = ("_at", "_burst", "_left", "per_s")

    def __init__(self, per_s: float, burst: float, now: float) -> None:
        self.per_s = per_s
        self._burst = self._left = burst
        self._at = now

    def spend(self, amount: float, now: float) -> float:
        """Spend tokens, going into debt if needed, and return the seconds until it is repaid."""
        self._left = min(self._burst, self._left + (now - self._at) * self.per_s) - amount
        self._at = now
        return max(0.0, -self._left / self.per_s)

    def take(self, now: float, amount: float = 1) -> bool:
        """Spend tokens if there are enough, and return whether there were."""
        if self.spend(amount, now):
            self._left += amount
            return False
        return True
