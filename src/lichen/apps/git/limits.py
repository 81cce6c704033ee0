"""Limits of repositories: name, unit, value, and why."""

QUOTA_BYTES = 2_000_000_000  # all bare repositories together, unless the owner sets another quota
OBJECT_BYTES_MAX = 100 << 20  # one file: git holds several of this size while it resolves deltas
LISTING_BYTES_MAX = 64 << 20  # all paths of a ref: a few trees can name billions of files
PACK_BYTES_MAX = 5_000_000  # one published pack: still a blob when it is encrypted
PACK_OBJECTS_MAX = 150_000  # its index has 28 bytes for each object, and must be a blob too
PACKS_WANTED_MAX = 100  # asked of other peers at a time
PACK_FILES_MAX = 50  # more are repacked into one: git looks into each for every object
STRANGER_BYTES_MAX = 10 << 20  # packs of one stranger in one repository: enough for a proposal
STRANGERS_BYTES_MAX = 50 << 20  # the same for all strangers together
STRANGER_PACKS_MAX = 200  # their number for one stranger: each costs a file and a check
STRANGER_GROWTH_BYTES_MAX = 256 << 10  # by which the bases of its deltas may enlarge such a pack
STRANGER_HALVINGS_MAX = 3  # of one stranger's refs to find the broken ones: each is a process
PROPOSALS_MAX = 200  # refs of one person whose pushes do not count: git checks each
CHECK_S_MIN = 5  # processor time for checking packs; a stranger's get no more
CHECK_BYTES_PER_S = 250_000  # others get a second more for so many bytes; real packs need less
PACKING_S_MAX = 600  # processor time for packing an own push, or a whole repository
LINKS_MAX = 8  # updates that a push links for one reason: its refs need room in the message
MAINTAINERS_MAX = 50  # people in one list: it must fit into an encrypted message
UPSTREAMS_MAX = 16  # forks of forks that are followed; each is read with every fork
REF_BYTES_MAX = 240  # a ref is a file name in a clone
WAIT_S = 10.0  # without a new pack, after which git goes on with what is here
INDEXING_S_MAX = 20.0  # a command waits so long for the log to be indexed
SCRATCH_S_MAX = 86_400  # what a killed push left is removed after this time
UNKEPT_S_MAX = 7 * 86_400  # and a repository that was only looked at after this time
