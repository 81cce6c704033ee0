"""The limits of one connection, each with its reason."""

FRAME_BYTES_MAX = 4 * 1024 * 1024
"""One muxrpc frame: the first notes of a pub with 70,000 feeds still fit, 4 GiB do not."""

ARGS_BYTES_MAX = 1024 * 1024
"""Arguments of one call: a batch to publish over the local socket is the largest honest one."""

EXACT_BYTES_MAX = 64 * 1024
"""A request that needs the slow, exact parser; several times the size of a message."""

MALFORMED_CALLS_MAX = 1_000
"""Calls of one connection that could not be read: each is answered; no honest peer makes many."""

NAME_PARTS_MAX = 8
"""Parts of a method's name: manifests nest two or three deep."""

NAME_CHARS_MAX = 256
"""Characters of a method's name, all parts together: it is quoted in the refusal."""

ERROR_CHARS_MAX = 1024
"""Characters kept of a remote error's message: it may be shown and logged."""

ERROR_DETAILS_BYTES_MAX = 16_384
"""Bytes of an error's ``details``; longer ones are dropped."""

CALLS_STRANGER_MAX = 8
"""Calls that a stranger may have open at once: a JavaScript peer opens five on connecting. For
others the core allows more, through ``Connection.calls_max``: legacy peers open one per feed."""

CALLS_LOCAL_MAX = 1024
"""Calls that a program of the same user may have open at once."""

CALLS_ENDING_MAX = 4096
"""Remote streams ended by us whose end has not come back: a legacy peer that asks for thousands
of feeds at once is refused most of them before it can answer the first refusal."""

EARLY_BYTES_MAX = 64 * 1024
"""Bytes kept from a client that does not wait to be accepted: an honest client sends none."""

ANNOUNCEMENT_BYTES_MAX = 1472
"""One announcement on the local network: what an Ethernet frame holds; real ones are below 400."""

BEEP_ANSWERS_MAX = 12
"""Computers that one beep invites to dial: it bounds the incoming links in a full hall."""

BEEP_COPIES_MAX = 8
"""Addresses that get one beep directly: enough for a hotspot's guests, and few for a full hall."""

BEEP_NONCES_MAX = 8
"""The last own beeps to which an answer counts: a few may be lost, but a recording soon expires."""

BEEP_PAUSE_S_MIN = 5.0
"""Between two beeps on a quiet network: two computers meet within about ten seconds."""

BEEP_PAUSE_S_PER_SENDER = 0.25
"""Keeps a full hall at about four beeps a second, since Wi-Fi broadcasts at its slowest rate."""

BEEP_PAUSE_S_MAX = 60.0
"""Between two beeps, however many senders a flood pretends to have."""

BEEP_SENDERS_MAX = 240
"""Addresses that are counted as senders: with so many, the pause is at its longest."""

BEEPS_MISSED_MAX = 3
"""Pauses without an answer after which a computer has left."""

INVITATION_BYTES_MAX = 1024
"""The datagram of an open invitation: with the longest names it has about 650 bytes."""

INVITATION_NAME_CHARS_MAX = 60
"""The name of the steward or of the circle in an open invitation: one line on a page."""

GREETING_BYTES_MAX = 16_384
"""A TLS greeting with the headers of its records: Chromium's has up to 2,100 bytes."""

GREETING_RECORDS_MAX = 128
"""Records of a TLS greeting: one is usual, and tools against censorship make a few."""
