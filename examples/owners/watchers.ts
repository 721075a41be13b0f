// Prints each tenant's orders on the tenant's owner. The next owner continues after the last finished order.
import { Hedgerow } from "hedgerow";

const node = await Hedgerow.start({ shards: 251 });

for (const tenant of ["acme", "globex", "initech"]) {
  node.whileOwner(tenant, async (owned) => {
    const done = await node.getEntry(`done/${tenant}`);
    const orders = node.watch(`orders/${tenant}`, {
      fromId: done?.value ?? "",
      signal: owned.signal,
    });
    for await (const order of orders) {
      console.log(`${tenant}: ${order.value}`);
      await node.put(`done/${tenant}`, order.id, { noAppend: true, fence: owned });
    }
  });
}
