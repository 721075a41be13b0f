"""Sends the number of a show's free seats to its open pages."""

from contextlib import suppress

from asgiref.sync import async_to_sync
from channels.generic.websocket import JsonWebsocketConsumer
from channels.layers import channel_layers

from hedgerow import HedgerowError
from hedgerow.django.channels import GAP_GROUP

from .models import Show


def announce(show: Show) -> None:
    with suppress(HedgerowError):  # the layer logs the failure, and the consumers get a gap
        async_to_sync(channel_layers["default"].group_send)(f"show-{show.pk}", {"type": "send.seats"})


class FreeSeats(JsonWebsocketConsumer):
    groups = [GAP_GROUP]

    def connect(self) -> None:
        self.show_id = self.scope["url_route"]["kwargs"]["show_id"]
        async_to_sync(self.channel_layer.group_add)(f"show-{self.show_id}", self.channel_name)
        self.accept()
        self.send_seats()

    def send_seats(self, event: object = None) -> None:
        self.send_json({"free": Show.objects.get(pk=self.show_id).free_seats()})

    hedgerow_gap = send_seats  # called when messages may have been lost
