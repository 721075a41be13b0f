// Forms a cluster of two nodes without a database or ports. Needs only Bun.
import { Hedgerow, memoryNetwork } from "hedgerow";

const network = memoryNetwork(); // nodes of one process, without ports: for tests
const options = { store: "none", network, onBroadcast: () => "here" } as const;
await using one = await Hedgerow.start(options);
await using other = await Hedgerow.start({ ...options, join: [one.address] });

while (one.members().length < 2) await Bun.sleep(10);
console.log((await other.broadcast("who is there?")).length, "replies");
console.log("tenant-1 belongs to", one.sharder.owner("tenant-1").address);
