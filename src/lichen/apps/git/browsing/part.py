"""What the pages of repositories add to the app."""

from lichen.node.app import App

PART = App(name="git", package="lichen.apps.git")
