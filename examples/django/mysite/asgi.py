import os

from channels.routing import ProtocolTypeRouter, URLRouter
from django.core.asgi import get_asgi_application
from django.urls import path

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "mysite.settings")
http = get_asgi_application()

from shop.live import FreeSeats  # noqa: E402 (models need Django's setup)

sockets = URLRouter([path("shows/<int:show_id>/seats", FreeSeats.as_asgi())])  # type: ignore[arg-type, list-item]
application = ProtocolTypeRouter({"http": http, "websocket": sockets})
