"""The room and pub servers, with their database and website."""
