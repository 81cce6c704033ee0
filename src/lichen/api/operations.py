"""Methods of the local API for health and tokens."""

import time

import msgspec

from lichen.api import tokens
from lichen.api.call import OwnCall
from lichen.api.health import health_of
from lichen.feed.canonical import JsonValue
from lichen.node.app import Method, answer
from lichen.node.errors import ApiError
from lichen.node.values import pause_json


class _Wanted(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    name: str
    scopes: tuple[str, ...] = ()
    seconds: float | None = None


def _wanted(call: OwnCall) -> _Wanted:
    try:
        return msgspec.convert(call.options(), _Wanted)
    except msgspec.ValidationError as error:
        raise ApiError("usage", str(error)) from error


def _record(token: tokens.Token) -> dict[str, JsonValue]:
    return {
        "name": token.name,
        "scopes": [*token.scopes],
        "createdAt": token.created_s,
        "expiresAt": token.expires_s,
        "isExpired": token.is_expired(time.time()),
    }


async def health(call: OwnCall) -> JsonValue:
    """Return ``{status}``: ok, failing or paused; with ``{ready: true}`` also indexing."""
    store = call.service.store
    status = health_of(store, needs_views=bool(call.options().get("ready")))
    return {"status": status} | ({"paused": pause_json(store.pause)} if status == "paused" else {})


async def create_token(call: OwnCall) -> JsonValue:
    """Make a token: ``{name, scopes, seconds}``. Only this answer has its secret."""
    wanted = _wanted(call)
    secret, token = await tokens.create_token(
        call.service.store.local, wanted.name, int(time.time()), wanted.scopes, wanted.seconds
    )
    return {"token": secret, **_record(token)}


async def list_tokens(call: OwnCall) -> JsonValue:
    """Return all tokens without their secrets."""
    return [_record(token) for token in tokens.all_tokens(call.service.store.local)]


async def revoke_token(call: OwnCall) -> JsonValue:
    """Revoke the token ``{name}``."""
    token = tokens.token_named(call.service.store.local, _wanted(call).name)
    await tokens.revoke_token(call.service.store.local, token.digest)
    return _record(token)


METHODS: dict[str, Method] = {
    "lichen.health": answer(health, reads="always"),
    "lichen.createToken": answer(create_token),
    "lichen.tokens": answer(list_tokens, reads="always"),
    "lichen.revokeToken": answer(revoke_token),
}
