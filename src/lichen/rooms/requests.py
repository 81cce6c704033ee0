"""The requests that only a pub answers on its local socket. Commands import this, and no peer."""

from lichen.api.requests import OwnRequest, Record


class Deleted(Record, frozen=True):
    """What a deletion takes from a pub, or would take."""

    id: str
    """The feed or the file."""
    messages: int
    message_bytes: int
    files: int
    file_bytes: int
    shared_files: int
    """Files of the feed that stay: another stored feed names them, or the operator keeps them."""
    shared_file_ids: list[str]
    """The first hundred of those files."""
    naming_feeds: int | None
    """How many stored feeds name the one file. Null for a feed, and while it is not known."""
    is_empty: bool
    """Whether there is nothing to do, as after an earlier deletion."""


class PreviewDelete(OwnRequest[Deleted]):
    """Return what ``lichen.pub.delete`` would delete."""

    METHOD = "lichen.pub.previewDelete"

    id: str


class Delete(OwnRequest[Deleted], forbid_unknown_fields=True):
    """Delete the feed and the files of a banned id, or one file, and keep them away."""

    METHOD = "lichen.pub.delete"

    id: str
