"""Array models for up to millions of peers, one rule per module, on numpy and optionally numba."""
