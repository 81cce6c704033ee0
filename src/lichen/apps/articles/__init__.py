"""Articles: public texts that are longer than a message."""
