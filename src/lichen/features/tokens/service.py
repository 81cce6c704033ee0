"""The methods that create, list and revoke tokens."""

import time

from msgspec.structs import asdict

from lichen.api import tokens
from lichen.api.call import own_methods
from lichen.features.tokens import api
from lichen.node.runtime.service import Service


async def create_token(service: Service, request: api.CreateToken) -> api.NewToken:
    """Create a token. Raises ApiError."""
    secret, token = await tokens.create_token(
        service.store.local, request.name, int(time.time()), request.scopes, request.seconds
    )
    return api.NewToken(token=secret, **asdict(_row_of(token)))


async def list_tokens(service: Service, _request: api.ListTokens) -> list[api.TokenRow]:
    """Return all tokens."""
    return [_row_of(token) for token in tokens.all_tokens(service.store.local)]


async def revoke_token(service: Service, request: api.RevokeToken) -> api.TokenRow:
    """Revoke a token. Raises ApiError."""
    token = tokens.token_named(service.store.local, request.name)
    await tokens.revoke_token(service.store.local, token.digest)
    return _row_of(token)


def _row_of(token: tokens.Token) -> api.TokenRow:
    return api.TokenRow(
        name=token.name,
        scopes=token.scopes,
        created_at=token.created_s,
        expires_at=token.expires_s,
        is_expired=token.is_expired(time.time()),
    )


METHODS = own_methods(create_token, list_tokens, revoke_token)
