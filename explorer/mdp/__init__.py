"""Probabilistic model checking on Markov decision processes."""
