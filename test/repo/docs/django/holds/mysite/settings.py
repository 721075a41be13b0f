"""The shop's settings. The variables PGHOST, PGUSER and PGPASSWORD choose its PostgreSQL."""

import os

INSTALLED_APPS = [
    "daphne",  # lets runserver serve WebSockets
    "hedgerow.django",
    "shop",
]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ.get("PGDATABASE", "shop")}}
CHANNEL_LAYERS = {"default": {"BACKEND": "hedgerow.django.channels.ChannelLayer", "CONFIG": {"prefix": "shop"}}}

SECRET_KEY = os.environ.get("SECRET_KEY", "only for development")
ALLOWED_HOSTS = ["*"]
ROOT_URLCONF = "mysite.urls"
ASGI_APPLICATION = "mysite.asgi.application"
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
