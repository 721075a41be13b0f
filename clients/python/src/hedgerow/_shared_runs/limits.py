"""The sizes and times of the requests with which a client waits for scheduled jobs, and renews their locks."""

REQUEST_TIMEOUT = 25
"""Seconds until a request that waits for a due job times out. Proxies end idle requests after 30 seconds or more."""
MAX_SHARED = 250
"""Maximum schedules in one shared request: an AwaitRuns waits for them, and a RenewRuns renews their locks."""
COLLECT_TIME = 0.1
"""Seconds for which an idle schedule waits for others that can share its request."""
