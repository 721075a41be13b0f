"""The limits and defaults of activities, as in src/portable/actors/activity-limits.ts. Times are seconds."""

MAX_ACTIVITY_BYTES = 64 * 1024
"""Maximum bytes of the JSON of an input, and of a result."""
RESULT_TOO_LARGE = "hedgerow.result_too_large"
"""The code of the rejection that replaces a result which cannot be stored. A retry would only repeat the work."""
MAX_ACTOR_ACTIVITIES = 1_000
"""Maximum unfinished activities of one actor."""
MAX_STEP_INPUT_BYTES = 2 * 1024 * 1024
"""Maximum bytes of all inputs of one step."""
MAX_ACTIVITY_NAMES = 64
"""Maximum activities that one class declares."""
DEFAULT_ACTIVITY_TIMEOUT = 600
MAX_ACTIVITY_TIMEOUT = 86_400
DEFAULT_MAX_CONCURRENT = 100
MAX_CONCURRENT = 100_000
DEFAULT_ACTIVITY_GRACE = 20
"""Kubernetes kills a pod after 30 seconds."""
MAX_ACTIVITY_WAIT = 5
"""Maximum wait of AcquireActivities."""
MAX_ATTEMPTS_PER_CALL = 256
MAX_FAILED_SEQUENCES = 64
MAX_ACTIVITY_OFFERS = 4_096
