import { describe } from "bun:test";
import { callsContract } from "./calls.ts";
import { commitContract } from "./commit.ts";
import { historyContract } from "./history.ts";
import { inputContract } from "./input.ts";
import { keysContract } from "./keys.ts";
import { lockContract } from "./lock.ts";
import { logContract } from "./log.ts";
import { lookUpContract } from "./look-up.ts";
import { readerContract } from "./reader.ts";
import { semaphoresContract } from "./semaphores.ts";
import { settingsContract } from "./settings.ts";
import { shardsContract } from "./shards.ts";
import { sizeContract } from "./size.ts";
import { tableOrderContract } from "./table-order.ts";
import type { MakeWorld } from "./world.ts";

/** Tests one store against the docstrings of src/store/ports.ts. */
export function contract(name: string, makeWorld: MakeWorld): void {
  describe(`${name}: the store's contract`, () => {
    lockContract(makeWorld);
    logContract(makeWorld);
    commitContract(makeWorld);
    lookUpContract(makeWorld);
    tableOrderContract(makeWorld);
    historyContract(makeWorld);
    keysContract(makeWorld);
    if (!name.startsWith("memory")) sizeContract(name, makeWorld);
    readerContract(makeWorld);
    semaphoresContract(makeWorld);
    settingsContract(makeWorld);
    shardsContract(makeWorld);
    inputContract(makeWorld);
    callsContract(makeWorld);
  });
}
