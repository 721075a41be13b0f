"""The shop's settings. The variables PGHOST, PGUSER and PGPASSWORD choose its PostgreSQL."""

import os

import sentry_sdk

sentry_sdk.init()  # reads SENTRY_DSN

INSTALLED_APPS = [
    "daphne",  # lets runserver serve WebSockets
    "django.contrib.admin",
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "django.contrib.messages",
    "django.contrib.sessions",
    "django.contrib.staticfiles",
    "hedgerow.django",
    "shop",
]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ.get("PGDATABASE", "shop")}}
TASKS = {
    "default": {
        "BACKEND": "hedgerow.django.tasks.Backend",
        "QUEUES": ["default", "payments"],
        "OPTIONS": {"LIMITS": {"payments": 4}},  # tasks at once in each worker
    }
}
CHANNEL_LAYERS = {"default": {"BACKEND": "hedgerow.django.channels.ChannelLayer", "CONFIG": {"prefix": "shop"}}}
MAILERS = {"default": {"BACKEND": "django.core.mail.backends.console.EmailBackend"}}

SECRET_KEY = os.environ.get("SECRET_KEY", "only for development")
DEBUG = "DEBUG" in os.environ
ALLOWED_HOSTS = ["*"]
ROOT_URLCONF = "mysite.urls"
ASGI_APPLICATION = "mysite.asgi.application"
LOGIN_URL = "admin:login"
STATIC_URL = "static/"
# A real shop also needs CsrfViewMiddleware. Without it, curl can place orders.
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
]
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {
            "context_processors": [
                "django.template.context_processors.request",
                "django.contrib.auth.context_processors.auth",
                "django.contrib.messages.context_processors.messages",
            ]
        },
    }
]
