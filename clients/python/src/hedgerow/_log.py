"""The client's log."""

import logging

logger = logging.getLogger("hedgerow")

WARNING_INTERVAL = 30
"""Minimum seconds between two warnings of one lasting fault. An outage stays visible, and floods no log."""
