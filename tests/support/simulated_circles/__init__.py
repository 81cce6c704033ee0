"""Random histories of honest people in two streets and a village, and their judge.

``peers`` runs the real app in memory. ``history`` plays the people, ``count`` counts their messages
without the app's rules, and ``judge`` compares that count with what each person is shown.
"""
