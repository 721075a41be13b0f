"""An actor outside actors.py, which shows the worker's process, caches and templates."""

import os
import time
from dataclasses import dataclass
from pathlib import Path

from django.core.cache import cache, caches
from django.template.loader import render_to_string
from django.utils import timezone

import hedgerow
from hedgerow.django import get_actor

used_caches = set[object]()


@hedgerow.actor("invoices/")
@dataclass
class Invoice:
    @hedgerow.method
    def save(self, step: hedgerow.Step) -> None:
        Path("media/invoice.html").write_text(render_to_string("invoice.html"))
        Path("media/upload.py").write_text("")
        print("the invoice is saved")

    @hedgerow.method
    def render(self, step: hedgerow.Step) -> str:
        return render_to_string("invoice.html").strip()

    @hedgerow.method
    def process(self, step: hedgerow.Step) -> int:
        return os.getpid()

    @hedgerow.method
    def use_cache(self, step: hedgerow.Step) -> int:
        assert timezone.get_current_timezone_name() != "Asia/Tokyo", "the previous step's zone is active"
        timezone.activate("Asia/Tokyo")
        cache.set("key", "value")
        used_caches.add(caches["default"])
        return len(used_caches)


def use_cache(steps: int) -> int:
    """Returns the number of cache objects that the worker has used. Each would have its own connection."""
    return max(get_actor(Invoice, 1, timeout=60).call(Invoice.use_cache) for _ in range(steps))


def edit_template() -> bool:
    """Returns whether the process that had the former template shows the new one."""
    invoice = get_actor(Invoice, 1, timeout=60)
    process = invoice.call(Invoice.process)
    Path("templates/invoice.html").write_text("new")
    while invoice.call(Invoice.render) != "new":
        time.sleep(0.2)
    return invoice.call(Invoice.process) == process
