"""The methods that create, list and revoke tokens, with which scripts use the HTTP interface.

``lichen.api.tokens`` stores the tokens, and checks names, scopes and lifetimes. It keeps only the
``digest`` of each secret, which also identifies the token there. These methods convert its records
to the results of ``api.py``, which have no digest. ``own_methods`` names each method by the type of
its request.
"""

import time

from msgspec.structs import asdict

from lichen.api import tokens
from lichen.api.call import own_methods
from lichen.features.tokens import api
from lichen.node.runtime.service import Service


async def create_token(service: Service, request: api.CreateToken) -> api.NewToken:
    """Create a token, and return it with its secret, which cannot be had again. Raises ApiError."""
    secret, token = await tokens.create_token(
        service.store.local, request.name, int(time.time()), request.scopes, request.seconds
    )
    return api.NewToken(token=secret, **asdict(_row_of(token)))


async def list_tokens(service: Service, _request: api.ListTokens) -> list[api.TokenRow]:
    """Return all tokens, also expired ones, oldest first."""
    return [_row_of(token) for token in tokens.all_tokens(service.store.local)]


async def revoke_token(service: Service, request: api.RevokeToken) -> api.TokenRow:
    """Revoke the token with a name, and return it. Raises ApiError if there is none."""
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
