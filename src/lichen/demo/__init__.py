"""The demo network: eight real peers on loopback, seven of them scripted."""
