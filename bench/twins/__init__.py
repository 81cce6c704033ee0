"""One scenario, played by real processes and by the lab."""
