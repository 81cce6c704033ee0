"""Public messages as all apps and the web app read and write them."""
