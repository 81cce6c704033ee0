"""What the peer takes of this package."""

from lichen.node.app import App

APP = App(name="activity", package="lichen.apps.activity")
