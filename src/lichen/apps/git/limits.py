"""Limits for repositories, each with its unit and reason."""

QUOTA_BYTES = 2_000_000_000  # all bare repositories together, unless the owner sets another quota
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
PACKING_S_MAX = 600  # CPU time for packing the owner's push, or a whole repository
LINKS_MAX = 8  # updates that a push links for one reason: its refs must fit into the message too
MAINTAINERS_MAX = 50  # people in one list: it must fit into an encrypted message
UPSTREAMS_MAX = 16  # the depth of forks that is followed; each upstream is read with every fork
REF_BYTES_MAX = 240  # a ref is a file name in a clone
WAIT_S = 10.0  # after the last byte of a pack, git proceeds without it
SYNC_WAIT_S = 60.0  # the same for `git sync`, whose purpose is to wait
INDEXING_S_MAX = 20.0  # how long a command waits for the log to be indexed
SCRATCH_S_MAX = 86_400  # the age at which leftovers of a killed push are removed
UNKEPT_S_MAX = 7 * 86_400  # the same for a repository that was only viewed
