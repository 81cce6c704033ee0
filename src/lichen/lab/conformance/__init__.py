"""Checks that the lab behaves like real peers, by replaying recordings and using real framing."""
