"""The lab: simulated peers in virtual time, and generated data for tests."""
