"""The stages of the plan. Each is a function from a ``PlanState`` to batches of requests.

The requests of a batch may run in parallel, and the generator continues when all their results are in the evidence.
Stages ask freely, because ``History`` skips what is known or too large.
"""
