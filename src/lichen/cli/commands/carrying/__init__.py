"""Commands for a peer that is rarely or never online."""
