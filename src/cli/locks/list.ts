import type { ClaimInfo, HolderInfo } from "../../api/claim-admin.ts";
import { claimsInfo } from "../../claims/admin/claim-info.ts";
import { rfc3339 } from "../../rpc/timestamp.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { printJson, table } from "../output.ts";

const HEADING = ["NAME", "KIND", "NODE", "HOLDER", "SINCE", "TOKEN", "WAITING", "NOTE"];

export default command({
  flags: {
    ...typedFlags("Locks", {
      name: {
        ...values.anyText("NAME"),
        verbatim: true,
        help: "list only the lock and the semaphore of this name",
      },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, config) {
    const { stdout, stderr } = context;
    const { name } = config;
    const claims = claimsInfo(await withClient(context, config, (node) => node.claims({ name })));
    if (config.json) return printJson(stdout, claims);
    const rows = [
      ...claims.locks.flatMap((lock) => rowsOf(lock, "lock")),
      ...claims.semaphores.flatMap((each) => rowsOf(each, `permit ${each.held}/${each.limit}`)),
    ];
    if (rows.length === 0) stderr.write("no lock or permit is held\n");
    else stdout.write(table([HEADING, ...rows]));
    if (claims.leftOut > 0) {
      stderr.write(`${claims.leftOut} or more are left out: ask for one with --name\n`);
    }
  },
});

/** One row per holder, or a single row if there are only waiters. */
function rowsOf({ name, token, holders, waiting }: ClaimInfo, kind: string): string[][] {
  const row = (holder?: HolderInfo) => [
    name,
    kind,
    holder?.node ?? "-",
    holder?.owner ?? holder?.label ?? "-",
    holder?.since ? rfc3339(holder.since.getTime() * 1e3) : "-",
    token ?? "-",
    `${waiting}`,
    holder?.revoked ? "revoked" : "",
  ];
  return holders.length === 0 ? [row()] : holders.map(row);
}
