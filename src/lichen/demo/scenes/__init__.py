"""The scenes of the map. Each does something through the apps, and asks every peer one question."""
