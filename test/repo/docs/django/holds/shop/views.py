from django.db import transaction
from django.http import HttpRequest, JsonResponse
from django.shortcuts import get_object_or_404
from django.views.decorators.http import require_POST

import hedgerow
from hedgerow.django import get_actor, queue_call

from .actors import Hold
from .live import announce
from .models import Order, Show


@require_POST
def place_order(request: HttpRequest, show_id: int) -> JsonResponse:
    seats = int(request.POST["seats"])
    with transaction.atomic():
        show = get_object_or_404(Show.objects.select_for_update(), pk=show_id)
        if not 0 < seats <= show.free_seats():
            return JsonResponse({"error": "sold_out"}, status=409)
        order = Order.objects.create(show=show, seats=seats)
        queue_call(Hold, order.pk, Hold.start)
    announce(show)
    return JsonResponse({"order": order.pk})


@require_POST
def pay(request: HttpRequest, order_id: int) -> JsonResponse:
    order = get_object_or_404(Order, pk=order_id)
    try:
        get_actor(Hold, order.pk).call(Hold.pay)
    except hedgerow.RejectedError as error:
        return JsonResponse({"error": error.rejection.code}, status=409)
    return JsonResponse({"status": "paid"})
