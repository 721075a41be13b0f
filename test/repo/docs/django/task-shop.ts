// A shop with the tasks of the folder `tasks`.
import { cp } from "node:fs/promises";
import { join } from "node:path";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { installedPython } from "../test-program.ts";
import { commandOf, Shop, untilPrinted } from "./shop.ts";

const FILES = join(import.meta.dir, "tasks");

export async function createTaskShop(): Promise<Shop> {
  const shop = await Shop.create(await installedPython());
  for (const name of ["tasks.py", "test_tasks.py", "waits.py"])
    await cp(join(FILES, name), join(shop.folder, "shop", name));
  await shop.append("mysite/settings.py", await Bun.file(join(FILES, "settings.py")).text());
  return shop;
}

export async function startTaskWorker(shop: Shop, ...flags: string[]): Promise<Process> {
  const worker = shop.start(commandOf("worker"), ...flags);
  await untilPrinted(worker, "The worker runs tasks");
  return worker;
}
