"""Sends calls to the nodes, batches them, and retries them."""
