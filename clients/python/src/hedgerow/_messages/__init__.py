"""Streams of messages to the leader or to all members, and the replies of a broadcast."""
