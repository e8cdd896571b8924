"""The runs of random walks: ``lassos.py`` and ``traps.py`` judge their progress, and ``shrinking.py`` shortens them."""
