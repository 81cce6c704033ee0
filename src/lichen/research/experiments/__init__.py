"""The experiments of ``lichen lab``, with their parameters and results."""
