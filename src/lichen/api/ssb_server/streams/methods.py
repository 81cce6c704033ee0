"""The table of streams: those of ssb-db, and Lichen's own under ``lichen.``."""

from lichen.api import streams as own
from lichen.node.app import Method, source
from lichen.node.later import later

_MESSAGES = "lichen.api.ssb_server.streams.messages"

METHODS: dict[str, Method] = {
    name: source(handler, reads="always")
    for name, handler in {
        "createLogStream": later(f"{_MESSAGES}:create_log_stream"),
        "createRawLogStream": later(f"{_MESSAGES}:create_raw_log_stream"),
        "createSequenceStream": later(f"{_MESSAGES}:create_sequence_stream"),
        "createUserStream": later(f"{_MESSAGES}:create_user_stream"),
        "createHistoryStream": later(f"{_MESSAGES}:create_history_stream"),
        "createFeedStream": later(f"{_MESSAGES}:create_feed_stream"),
        "messagesByType": later(f"{_MESSAGES}:messages_by_type"),
        "links": later("lichen.api.ssb_server.streams.links:links"),
        "lichen.createLogStream": own.create_log_stream,
        "lichen.createUserStream": own.create_user_stream,
        "lichen.createHistoryStream": own.create_history_stream,
        "lichen.messagesByType": own.messages_by_type,
        "lichen.links": own.links,
    }.items()
}
