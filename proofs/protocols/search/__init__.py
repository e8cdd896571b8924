"""The search for lemmas. It only proposes them, so no verdict depends on it.

``lemmas`` drives it. ``instance`` samples the states of small instances, ``bounded`` finds steps that break a lemma
there, and ``clauses`` chooses a lemma that excludes such a step, from the ``atoms`` whose ``types`` fit. ``witness``
turns a failure of the final check into a step that can be shown.
"""
