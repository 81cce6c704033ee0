"""Array models for up to millions of peers, one model per module, on numpy and optionally numba."""
