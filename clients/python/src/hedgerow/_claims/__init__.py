"""Acquires, renews and releases locks and permits."""
