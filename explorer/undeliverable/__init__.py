"""Decides a check that is infinite only because messages pile up at a node that can never restart.

1. Every search begins with the plain system. ``pile_up.py`` ends it once one of its runs proves that it is infinite. So
   a finite system keeps its states.
2. ``decide`` then searches and audits the *capped* system, which stores only the relevant copies of an undeliverable
   message (``language/semantics/undeliverable.py``). Its steps have the same actions, so observers see no difference.
3. ``real_verdicts.py`` accepts the result if no predicate has read the omitted messages. It repeats each run in the
   plain system, so that reports show every message.

If the result is not accepted, the plain system is searched again, up to its limits.

A loop that only adds undeliverable messages is a cycle of the capped system. So it counts as a livelock or a retry
cycle there, in which late timeouts fire. A pass covers these timeouts, and a run that needs one is not accepted.
"""
