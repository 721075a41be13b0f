import hedgerow
from hedgerow.django import schedule

from .models import Order


@schedule("sales-report", "30 2 * * *")
def report_sales(run: hedgerow.Run) -> None:
    print("paid orders:", Order.objects.filter(status="paid").count())
