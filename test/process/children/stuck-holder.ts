// A pod whose work never ends: holds locks or permits until they are lost, and asks again. Prints when it held each.
// Arguments: the library's path, the store, the address, `lock` or the semaphores' limit, the locks' lease, and the names.
import type * as Library from "../../../src/index.ts";

const [library = "", store, address, kind, leaseMs, ...names] = process.argv.slice(2);
const { Hedgerow } = (await import(library)) as typeof Library;
const node = await Hedgerow.start({ store, address });
console.log(`address ${node.address}`);

for (const name of names) void holdAgainAndAgain(name);

async function holdAgainAndAgain(name: string): Promise<never> {
  const claim =
    kind === "lock"
      ? node.lock(name, { leaseMs: Number(leaseMs) })
      : node.semaphore(name, Number(kind));
  for (;;) {
    await using held = await claim.acquire();
    const from = Date.now();
    // Each time is read before the check, so the claim was certainly held then.
    for (let now = from; !held.signal.aborted; now = Date.now()) {
      console.log(`held ${name} ${from} ${now}`);
      await Bun.sleep(25);
    }
  }
}
