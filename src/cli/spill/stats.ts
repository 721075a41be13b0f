import { durationMs } from "@bufbuild/protobuf/wkt";
import { isHandle } from "../../api/checks/spill-handle.ts";
import type { SpillStatus, SpillTier } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { oneLine } from "../../observe/format.ts";
import { type HedgerowClient, withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson, table } from "../output.ts";
import { durationText } from "../values.ts";

/** Maximum stores in a node's response. */
const MAX_STORES = 1_000;

/** The tiers in the order in which they are filled, with their names for the output. */
const TIERS = [
  ["localMemory", "local memory"],
  ["localDisk", "local disk"],
  ["remoteMemory", "remote memory"],
  ["remoteDisk", "remote disk"],
] as const;

export default command({
  operands: {
    "[NAME]": "name or handle of the spill store; default: all spill stores of the called node",
  },
  flags: CLIENT_FLAGS,
  async run(context, config, [name = ""]) {
    const stores = await withClient(context, config, (client) => findStores(client, name));
    const known = stores.map(statusOf);
    const [first] = known;
    if (config.json) return printJson(context.stdout, name === "" ? known : first);
    if (first === undefined) return context.stderr.write("no spill stores on this node\n");
    context.stdout.write(name === "" ? storesTable(known) : storeText(first));
    if (stores.length === MAX_STORES) {
      context.stderr.write(`the first ${MAX_STORES} stores, there may be more: give a NAME\n`);
    }
  },
});

async function findStores(client: HedgerowClient, name: string): Promise<SpillStatus[]> {
  if (!isHandle(name)) return (await client.spillStats({ name })).stores;
  const { store } = await client.spillFind({ store: name });
  return store === undefined ? [] : [store];
}

function storesTable(stores: readonly Status[]): string {
  const heading = ["NAME", "RECORDS", "BYTES", "USED BY", ...TIERS.map(([, title]) => title)];
  const rows = stores.map(({ name, records, bytes, references, tiers }) => [
    name,
    ...[records, bytes, references, ...TIERS.map(([tier]) => tiers[tier].bytes)].map(String),
  ]);
  return table([heading.map((title) => title.toUpperCase()), ...rows]);
}

function storeText(store: Status): string {
  const { handle, records, bytes, references, limits, tiers } = store;
  const { memoryBytes, diskBytes, expiryMs } = limits;
  const name = oneLine(store.name);
  const lines = [
    `${name} holds ${records} records of ${bytes} bytes in all, used by ${references}`,
    `limits: ${memoryBytes} bytes of memory and ${diskBytes} of disk on each node; expires ${durationText(expiryMs)} after its last use`,
    ...(handle === undefined ? [] : [`handle: ${oneLine(handle)}`]),
    ...missing(store),
  ];
  return `${lines.join("\n")}\n${tierTable(tiers)}`;
}

function missing({ lost, outOfReach }: Status): string[] {
  if (lost + outOfReach === 0) return [];
  return [`${lost} records are lost, and ${outOfReach} out of reach: reading them says which`];
}

type Tiers = ReturnType<typeof tiersOf>;
/** The output of `--json`. */
type Status = ReturnType<typeof statusOf>;

function statusOf(status: SpillStatus) {
  const { name, handle, records, bytes, limits, references, lost, outOfReach } = status;
  const { memoryBytes = 0n, diskBytes = 0n, expiry } = limits ?? {};
  return {
    name,
    handle,
    records: Number(records),
    bytes: Number(bytes),
    tiers: tiersOf(status),
    limits: {
      memoryBytes: Number(memoryBytes),
      diskBytes: Number(diskBytes),
      expiryMs: expiry === undefined ? 0 : durationMs(expiry),
    },
    references,
    lost: Number(lost),
    outOfReach: Number(outOfReach),
  };
}

export function tiersOf(status: SpillStatus | undefined) {
  return {
    localMemory: numbers(status?.localMemory),
    localDisk: numbers(status?.localDisk),
    remoteMemory: numbers(status?.remoteMemory),
    remoteDisk: numbers(status?.remoteDisk),
  };
}

export function tierTable(tiers: Tiers): string {
  const rows = TIERS.map(([tier, title]) => [
    title,
    String(tiers[tier].records),
    String(tiers[tier].bytes),
  ]);
  return table([["TIER", "RECORDS", "BYTES"], ...rows]);
}

function numbers(tier: SpillTier | undefined) {
  return { records: Number(tier?.records ?? 0), bytes: Number(tier?.bytes ?? 0) };
}
