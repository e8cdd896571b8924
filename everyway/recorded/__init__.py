"""Compares what real systems did with a model or a specification: logs, histories and conformance tests.

- Logs (``docs/applications/logs.md``): ``logs/`` reads them, ``matching/`` searches for a run of the model that
  matches them, and ``trace_validation.py`` joins the two. ``testing.py`` is ``everyway.testing.assert_explained``.
- Histories (``docs/applications/consistency.md``): ``histories/`` reads those of Jepsen and Maelstrom, and checks
  them with ``everyway.invariants.consistency``.
- Conformance tests (``docs/applications/conformance.md``): ``conformance.py`` generates them from one node of a
  model. The public module ``everyway.conforms``, which belongs to this part, runs them.

``commands/`` has the commands ``explain``, ``history`` and ``conform``, and ``reports/`` their wording and JSON.
"""
