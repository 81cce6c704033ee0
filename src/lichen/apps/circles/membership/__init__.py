"""Who is in a circle: the actions, duties, results and news that concern its minutes."""
