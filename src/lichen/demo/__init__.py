"""A neighbourhood to try Lichen in: eight real peers on loopback, seven of them scripted."""
