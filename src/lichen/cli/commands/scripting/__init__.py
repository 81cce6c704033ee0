"""What scripts, shells and packages expect: places, settings, completion, manual pages."""
