"""What issues and pull requests add to the app."""

from lichen.node.app import App

PART = App(name="git", package="lichen.apps.git")
