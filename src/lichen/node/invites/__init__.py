"""Ways to meet that begin with a link: invites, friend links, rooms and their aliases."""
