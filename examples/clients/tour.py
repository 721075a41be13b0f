"""Uses a lock, a mirror, a cron job and a singleton task. Run it in any number of processes."""

import hedgerow


def send_mail(held: hedgerow.Held) -> None:
    print("this process sends the mail")
    sent = cluster.get("mail-sent")  # where the last holder stopped
    for entry in cluster.watch("mail", from_id=sent.value if sent else "", until=held.lost):
        print("sending", entry.value)  # after a crash here, the next holder repeats this mail
        cluster.put("mail-sent", entry.id, fence=held)


with hedgerow.connect(["http://127.0.0.1:9090", "http://127.0.0.1:9091"], close_on_signal=True) as cluster:
    with cluster.lock("orders") as held:  # the Event held.lost is set before another process can have the lock
        cluster.put("flags/orders", "open", fence=held)
    flags = cluster.mirror("flags/")  # a live, read-only mapping
    print("orders are", flags["flags/orders"].value)
    cluster.schedule("report", "30 2 * * *", lambda run: print("report of", run.time))
    cluster.while_locked("mailer", send_mail)  # on one process at a time, again after a loss
    cluster.wait_closed()  # until SIGTERM or Ctrl-C
