# mypy: disable-error-code="type-arg"
from django.contrib import admin
from django.db.models import QuerySet
from django.http import HttpRequest

from .models import Order, Show
from .tasks import charge

admin.site.register(Show)


@admin.register(Order)
class OrderAdmin(admin.ModelAdmin):
    list_display = ["id", "status", "error"]
    list_filter = ["status"]
    actions = ["retry_charges"]

    @admin.action(permissions=["change"])
    def retry_charges(self, request: HttpRequest, orders: QuerySet[Order]) -> None:
        for order in orders.filter(status="charging"):
            charge.enqueue(order.pk)
