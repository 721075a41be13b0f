"""Each task reads its order's row again, so it may run late or twice."""

from django.db import transaction
from django.tasks import task

from . import provider
from .live import announce
from .models import Order


@task(retries=20)
def expire(order_id: int) -> None:
    with transaction.atomic():
        order = Order.objects.select_for_update().get(pk=order_id)
        if order.status == "held":
            order.status = "expired"
            order.save()
    announce(order.show)


@task(queue_name="payments", retries=5, timeout=60)
def charge(order_id: int) -> None:
    charging = Order.objects.filter(pk=order_id, status="charging")
    if order := charging.first():
        try:
            is_paid = provider.charge(order.seats, idempotency_key=f"order-{order.pk}")
        except Exception as error:
            charging.update(error=str(error))
            raise
        charging.update(status="paid" if is_paid else "declined", error="")
        announce(order.show)
