"""The base class for streams that mix several kinds of record without a tag."""

from collections.abc import Mapping

import msgspec

from lichen.api.requests import OwnStreamRequest
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.requests import Result
from lichen.words import N_


class MixedStreamRequest(OwnStreamRequest[Result]):
    """A request whose ``Result`` is a union of structs, which msgspec cannot tell apart."""

    def _type_of(self, record: Mapping[str, JsonValue]) -> type[Result]:
        """Return the struct that a record is parsed into."""
        raise NotImplementedError

    def _parse_result(self, value: JsonValue) -> Result:
        try:
            return msgspec.convert(value, self._type_of(value if isinstance(value, dict) else {}))
        except msgspec.ValidationError as error:  # the peer may be of another version
            message = N_(
                "The answer to {method} cannot be read: {reason}.", method=self.METHOD, reason=error
            )
            raise ApiError("failed", message) from error
