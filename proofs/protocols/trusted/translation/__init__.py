"""Translates a protocol and its promises to a first-order transition system that simulates the protocol.

``translation.Translation`` holds the interpreter and these parts, each of which uses those before it:

- ``declarations``: the ranges of the parameters, and the results of methods such as ``nodes()`` for all their values.
- ``nodes``: which nodes exist, and their initial fields.
- ``state``: reads and writes fields, and finds the symbols that they need.
- ``messages``: the messages in flight.
- ``promises``: the promises, and the world and the observers that they read.
- ``handlers``: calls handlers, and checks their results as everyway does.
- ``steps``: the effects of handlers, crashes, restarts and the network.
- ``slicing``: leaves out what cannot influence the goals.
"""
