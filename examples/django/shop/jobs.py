import sys
from typing import Any

import sentry_sdk
from django.dispatch import receiver
from django.tasks.signals import task_finished

import hedgerow
from hedgerow.django import schedule
from hedgerow.django.signals import handler_failed

from .models import Order


@schedule("sales-report", "30 2 * * *")
def report_sales(run: hedgerow.Run) -> None:
    print("paid orders:", Order.objects.filter(status="paid").count())


@receiver([task_finished, handler_failed])
def report_failure(task_result: Any = None, **kwargs: object) -> None:
    if error := sys.exception():
        tags = {"task": task_result.task.name, "task_id": task_result.id} if task_result else {}
        sentry_sdk.capture_exception(error, tags=tags)
