"""Baselines: other ways to spread messages and choose neighbours, used only in the lab."""
