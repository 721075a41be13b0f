// Makes calls of the schema with createClient. Needs `hedgerow dev`.
import { createClient, HedgerowError } from "hedgerow-client";

const client = createClient({
  addresses: ["http://127.0.0.1:9090", "http://127.0.0.1:9091"], // the next is asked when one fails
  token: () => undefined, // or what the node's --client-token-file lists
});

const { version } = await client.put({ key: "greeting", value: "hello" });
const { entries } = await client.get({ key: "greeting", limit: 10n });
console.log(entries[0]?.version === version, entries[0]?.value);

for await (const { members } of client.watchMembers({})) {
  console.log(members.map(({ address, state }) => `${address} ${state}`));
  break; // leaving a stream ends it on the node, too
}

try {
  await client.put({ key: "greeting", value: "again", ifVersion: "no such version" });
} catch (error) {
  if (!(error instanceof HedgerowError)) throw error;
  console.log(error.code, error.current === version); // conflict true
}
