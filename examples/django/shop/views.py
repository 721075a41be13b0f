from datetime import timedelta

from django.contrib.auth.decorators import login_required
from django.db import transaction
from django.http import HttpRequest, JsonResponse
from django.shortcuts import get_object_or_404
from django.utils import timezone
from django.views.decorators.http import require_POST

from hedgerow.django import aget_actor

from .actors import Wishlist
from .live import announce
from .models import Order, Show
from .tasks import charge, expire


@require_POST
def place_order(request: HttpRequest, show_id: int) -> JsonResponse:
    seats = int(request.POST["seats"])
    with transaction.atomic():
        show = get_object_or_404(Show.objects.select_for_update(), pk=show_id)
        if not 0 < seats <= show.free_seats():
            return JsonResponse({"error": "sold_out"}, status=409)
        order = Order.objects.create(show=show, seats=seats)
        expire.using(run_after=timezone.now() + timedelta(minutes=10)).enqueue(order.pk)
    announce(show)
    return JsonResponse({"order": order.pk})


@require_POST
def pay(request: HttpRequest, order_id: int) -> JsonResponse:
    with transaction.atomic():
        order = get_object_or_404(Order.objects.select_for_update(), pk=order_id)
        if order.status == "held":
            order.status = "charging"
            order.save()
            charge.enqueue(order.pk)
    return JsonResponse({"status": order.status})


@require_POST
@login_required
async def wish(request: HttpRequest, show_id: int) -> JsonResponse:
    user = await request.auser()
    shows = await aget_actor(Wishlist, str(user.pk)).call(Wishlist.add, show_id)
    return JsonResponse({"shows": shows})
