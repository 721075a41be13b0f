"""worker.mjs in Python, with the same arguments."""

import sys
import threading
import time

from dbos import DBOS  # type: ignore[import-not-found]


def effect(text: str) -> None:
    sys.stdout.write(f"{text[: text.index(' ')]} {time.time() * 1e3}\n")
    sys.stdout.flush()


def work(text: str) -> None:
    DBOS.run_step({"name": "effect"}, effect, text)


def main(url: str, polling_ms: str, connections: str) -> None:
    DBOS.workflow(name="work")(work)
    DBOS(
        config={
            "name": "bench",
            "system_database_url": url,
            "sys_db_pool_size": int(connections),
            "sys_db_idle_transaction_timeout_sec": 0,
            "log_level": "ERROR",
        }
    )
    DBOS.launch()
    DBOS.register_queue("work", polling_interval_sec=int(polling_ms) / 1e3)
    print("ready", flush=True)
    threading.Event().wait()


if __name__ == "__main__":
    main(*sys.argv[1:])
