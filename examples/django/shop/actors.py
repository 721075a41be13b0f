"""Each customer has a wishlist, which reminds them a day after its last change."""

from dataclasses import dataclass, field
from datetime import timedelta

from django.contrib.auth.models import User

import hedgerow


@hedgerow.actor("wishlists/")
@dataclass
class Wishlist:
    shows: list[int] = field(default_factory=list)

    @hedgerow.method
    def add(self, step: hedgerow.Step, show_id: int) -> list[int]:
        self.shows = [*self.shows, show_id][-100:]
        step.set_alarm(timedelta(days=1), Wishlist.remind)  # replaces the earlier deadline
        return self.shows

    @hedgerow.alarm
    def remind(self, step: hedgerow.Step) -> None:
        step.start(Wishlist.send_mail, self.shows)

    @hedgerow.activity
    @staticmethod
    def send_mail(activity: hedgerow.Activity, shows: list[int]) -> None:
        user = User.objects.get(pk=activity.key.removeprefix("wishlists/"))
        user.email_user("Your wishlist", f"{len(shows)} shows are waiting.")
