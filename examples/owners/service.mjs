// Counts each key's messages in its owner's memory, works on the leader, and has a cache that broadcasts clear.
import { attach, textOf } from "hedgerow-client";

const cache = new Map([["user-1", "Ada"]]);
const counters = new Map();

const node = await attach("http://127.0.0.1:9090", {
  async onKey(_data, owned) {
    const { key, token, node } = owned;
    let last = counters.get(key);
    counters.delete(key); // after a failed put, the next message loads again
    if (last?.token !== token) last = await node.getEntry(key); // another process may have owned the key meanwhile
    const [value, ifVersion] = [`${Number(last?.value ?? 0) + 1}`, last?.version ?? ""];
    const { version } = await node.put(key, value, { fence: owned, ifVersion });
    counters.set(key, { token, value, version });
    return value;
  },
  onBroadcast: (key) => `${cache.delete(textOf(key))}`,
  onGap: () => cache.clear(),
  closeOnSignal: true,
});

node.observeOwned(({ lost }) => {
  for (const key of counters.keys()) if (lost.has(key)) counters.delete(key);
});
node.whileLeader((term) => node.put("leader", node.address, { fence: term }));
