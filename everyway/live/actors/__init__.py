"""Actors as processes: how they are forked, what runs inside them, and how the scheduler drives them."""

from everyway.inspection import interpreter

interpreter.require(interpreter.FOR_TRACING)
