"""Invites, friend links, rooms and their aliases."""
