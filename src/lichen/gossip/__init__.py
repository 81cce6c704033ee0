"""The replication core: a state machine that takes events and returns effects."""
