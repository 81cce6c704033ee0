"""What the peer takes of this package."""

from lichen.node.app import App

APP = App(name="gatherings", package="lichen.apps.gatherings")
