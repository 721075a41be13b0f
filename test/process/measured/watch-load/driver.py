"""The driver of DRIVER.md for the Python client. Its calls for threads run those for asyncio."""

import asyncio
import gc
import sys

import hedgerow


def write(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def report(event: str, entry: hedgerow.Entry) -> None:
    write(f"{event} {entry.key} {entry.value[:8]}")


async def consume(cluster: hedgerow.AsyncCluster, event: str, key: str, woken: asyncio.Event) -> None:
    async for entry in cluster.watch(key, from_id="" if event == "sleeper" else None):
        report(event, entry)
        if event == "sleeper":
            await woken.wait()
    raise RuntimeError("a watch has ended")


async def hold(cluster: hedgerow.AsyncCluster, is_held: asyncio.Event) -> None:
    async with cluster.lock("held") as held:
        is_held.set()
        await held.lost.wait()
        write("lost")


async def report_mirror(copy: hedgerow.Mirror) -> None:
    while True:
        report("synced" if copy.synced else "unsynced", copy["mirrored/key"])
        await asyncio.sleep(0.1)


async def main() -> None:
    woken, is_held = asyncio.Event(), asyncio.Event()
    async with (
        hedgerow.connect_async(sys.argv[1:], on_ephemeral_lost=lambda: write("lost")) as cluster,
        asyncio.TaskGroup() as tasks,
    ):
        # A failed task could not end the driver while a thread reads stdin.
        commands = asyncio.StreamReader()
        await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(commands), sys.stdin)
        async for line in commands:
            match line.decode().split():
                case ["watch" | "sleep" as command, prefix, first, end]:
                    event = "awake" if command == "watch" else "sleeper"
                    for i in range(int(first), int(end)):
                        tasks.create_task(consume(cluster, event, f"{prefix}{i}", woken))
                case ["wake"]:
                    woken.set()
                case ["hold"]:
                    tasks.create_task(hold(cluster, is_held))
                    await is_held.wait()
                    await cluster.put("ephemeral", "", ephemeral=True)
                case ["mirror"]:
                    tasks.create_task(report_mirror(await cluster.mirror("mirrored/")))
                case ["collect"]:
                    gc.collect()
                case words:
                    raise ValueError(f"unknown command {words}: see DRIVER.md")
            write("done")


asyncio.run(main())
