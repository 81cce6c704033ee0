"""An installed app that examines the objects which a running peer gives to apps."""
