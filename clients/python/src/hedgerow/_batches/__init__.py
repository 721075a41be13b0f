"""Batches of records or messages, between a program and the calls that carry them."""
