import { HedgerowError } from "../../errors.ts";
import type { OwnerResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { oneLine } from "../../observe/format.ts";
import { MAX_KEY_BYTES } from "../../limits.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { printJson, table } from "../output.ts";

export default command({
  operands: { KEY: `1 to ${MAX_KEY_BYTES} bytes` },
  flags: {
    ...typedFlags("Output", {
      explain: {
        ...values.SWITCH,
        help: "also print the key's shard, which is its group of keys, that shard's lock, and where an Envoy gateway with Maglev sends the key",
      },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, { explain, json, ...server }, [key = ""]) {
    const { stdout } = context;
    const found = await withClient(context, server, (client) => client.owner({ key }));
    const { owner, shard, shards, lock, token, maglevOwner } = found;
    if (json) return printJson(stdout, { owner, shard, shards, lock, token, maglevOwner });
    if (explain) return stdout.write(table(explanation(found)));
    if (owner !== "") return stdout.write(`${oneLine(owner)}\n`);
    const message = "no node can own the key yet: try again in a second";
    throw new HedgerowError("not_enough_nodes", message);
  },
});

function explanation(found: OwnerResponse): string[][] {
  const { owner, shard, shards, lock, token, maglevOwner } = found;
  const isSame = maglevOwner === owner;
  return [
    ["shard", `${shard} of ${shards}`],
    ["lock", lock],
    ["owner", owner || "none yet"],
    ...(owner === ""
      ? []
      : [["token", token || "only the owner knows it: this node does not hold the lock"]]),
    ["gateway", `${maglevOwner || "none yet"}${isSame ? "" : ", which forwards to the owner"}`],
  ];
}
