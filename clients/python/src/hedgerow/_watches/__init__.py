"""Watches, mirrors and subscriptions, and the feeds that carry them."""
