"""Clocks, threads and event loops."""
