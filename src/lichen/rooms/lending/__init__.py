"""Lent names: the room forwards TLS connections to members, without opening them."""
