from django.db import models


class Show(models.Model):
    seats: models.IntegerField[int, int] = models.IntegerField()

    def free_seats(self) -> int:
        orders = Order.objects.filter(show=self).exclude(status__in=["expired", "declined"])
        return self.seats - int(orders.aggregate(sum=models.Sum("seats", default=0))["sum"])


class Order(models.Model):
    """A "held" order becomes "expired" or "charging". A "charging" order becomes "paid" or "declined"."""

    show: models.ForeignKey[Show, Show] = models.ForeignKey(Show, models.CASCADE)
    seats: models.IntegerField[int, int] = models.IntegerField()
    status: models.TextField[str, str] = models.TextField(default="held")
    error: models.TextField[str, str] = models.TextField(blank=True)
