"""Imports the logs of JavaScript peers, and checks their folders before each own message."""
