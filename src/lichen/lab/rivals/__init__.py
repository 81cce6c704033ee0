"""Other ways to spread messages and to choose neighbours. They run in the lab only."""
