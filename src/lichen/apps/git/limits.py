"""Limits for repositories, each with its unit and reason.

A *pack* is a file of git objects that a push publishes as a blob, which must stay below 5 MiB. A
*bare repository* is this peer's copy for git. A *stranger* is somebody whose packs are fetched
only within an allowance (``rules.py``), and a *proposal* is a push that does not move a ref by
itself. A *republication* describes former maintainers' pushes in *stand-ins* (``stand_ins.py``). A
*threshold* is how many maintainers must push a commit. ``docs/reference/technical-limits.md``
states many of these numbers for users.
"""

QUOTA_BYTES = 2_000_000_000  # all bare repositories together, unless the user sets another quota
OBJECT_BYTES_MAX = 100 << 20  # one file: git holds several of this size to resolve deltas
LISTING_BYTES_MAX = 64 << 20  # all paths of a ref: a few trees can name billions of files
PACK_BYTES_MAX = 5_000_000  # one published pack: it must fit into a blob, even encrypted
PACK_OBJECTS_MAX = 150_000  # its index has 28 bytes for each object, and must be a blob too
PACKS_WANTED_MAX = 100  # requested from other peers at a time
PACK_FILES_MAX = 50  # more are repacked into one: git searches each for every object
STRANGER_BYTES_MAX = 10 << 20  # packs of one stranger in one repository: enough for a proposal
STRANGERS_BYTES_MAX = 50 << 20  # the same for all strangers together
STRANGER_PACKS_MAX = 200  # their number for one stranger: each costs a file and a check
STRANGER_GROWTH_BYTES_MAX = 256 << 10  # how much delta bases may add to such a pack
STRANGER_HALVINGS_MAX = 3  # bisections to find a stranger's broken refs: each is a process
PROPOSALS_MAX = 200  # refs of one person whose pushes do not count: git checks each
CHECK_S_MIN = 5  # CPU time for checking packs; a stranger's packs get no more
CHECK_BYTES_PER_S = 250_000  # other packs get another second per this size; real ones need less
PACKING_S_MAX = 600  # CPU time for packing the user's push, or a whole repository
LINKS_MAX = 8  # updates that a push links for one reason: its refs must fit into the message too
MAINTAINERS_MAX = 50  # people in one list: it must fit into an encrypted message
CHECKERS_MAX = 10  # checkers in the same list
PERIODS_MAX = 100  # earlier thresholds that still apply: each ref is decided once for each
RECENT_CLAIMS_MAX = 20  # pushes to a ref that a proposal can approve after their authors' next one
STAND_INS_PER_FILE_MAX = 500  # pushes that one file describes: each is smaller than its message
STAND_IN_FILES_MAX = 20  # such files of one republication: their links must fit into a message
LINKING_STAND_INS_MAX = 1_000  # described pushes that do not count: anybody can make any number
REPUBLICATIONS_MAX = 3  # tried from the newest, while the files of one are missing or malformed
UPSTREAMS_MAX = 16  # the depth of forks that is followed; each upstream is read with every fork
REF_BYTES_MAX = 240  # a ref is a file name in a clone
WAIT_S = 10.0  # after the last byte of a pack, git proceeds without it
SYNC_WAIT_S = 60.0  # the same for `git sync`, whose purpose is to wait
INDEXING_S_MAX = 20.0  # how long a command waits for the log to be indexed
SCRATCH_S_MAX = 86_400  # the age at which leftovers of a killed push are removed
UNKEPT_S_MAX = 7 * 86_400  # a repository that was only viewed is removed this long after a change
