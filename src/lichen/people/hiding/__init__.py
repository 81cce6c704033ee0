"""What is hidden from the owner, by whom and why. Every app gets it through the ``Circle``."""
