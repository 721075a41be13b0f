// Lists a prefix, and then prints the changes since that list.
import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");
const { cursor } = await cluster.list({ prefix: "flags/" }); // the keys at one moment, and its position
await cluster.transaction({ put: [{ key: "flags/theme", value: "dark" }], delete: ["flags/dark"] });
for await (const { entries, synced } of cluster.watch({ prefix: "flags/", cursor })) {
  for (const { key, value, deleted } of entries) console.log(key, deleted ? "is gone" : value);
  if (synced) break; // else it waits for the next change
}
