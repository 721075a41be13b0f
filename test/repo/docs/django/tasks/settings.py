"""Settings that the tests append to those of the shop."""

TASKS = {
    "default": {
        "BACKEND": "hedgerow.django.tasks.Backend",
        "QUEUES": ["default", "mail", "7 größe/µ"],
        "OPTIONS": {"LIMITS": {"mail": 1}},
    },
    "any": {"BACKEND": "hedgerow.django.tasks.Backend", "QUEUES": [], "OPTIONS": {"KEEP_RESULTS": 3600}},
    "forgetful": {"BACKEND": "hedgerow.django.tasks.Backend", "OPTIONS": {"KEEP_RESULTS": 0}},
    "immediate": {"BACKEND": "django.tasks.backends.immediate.ImmediateBackend"},
}
