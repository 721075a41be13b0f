"""Typed actors: a class whose methods are the messages of a `KeyState`."""
