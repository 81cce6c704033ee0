"""Dates and shifts as people type or paste them, in any of Lichen's languages. Pure functions.

``dates`` and ``shifts`` have the released grammar, on which scripts rely. This package takes the
parts of a line in any order, and guesses where a preview lets somebody check the result. Its
patterns match text in lower case and without accents.

``days`` and ``clocks`` find one part each, ``lines`` reads a line, and ``lists`` a whole field.
"""
