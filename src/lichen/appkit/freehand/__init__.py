"""Dates and shifts as people type or paste them, in any of Lichen's languages. Pure functions.

``appkit.spans`` has the released grammar, on which scripts rely. This package takes the parts of a
line in any order, and guesses where a preview lets somebody check the result. Its patterns match
text in lower case and without accents.

``days`` finds the days of a line, ``clocks`` its time of day, and ``lines`` puts them together with
the rest. ``doubts`` names the guesses and what is left unused. ``reader`` reads a text that is one
date. ``docs/reference/input.md`` has the rules, with examples.
"""
