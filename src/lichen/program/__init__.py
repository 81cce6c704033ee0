"""The program as a whole: the commands and pages that belong to no feature or app."""
