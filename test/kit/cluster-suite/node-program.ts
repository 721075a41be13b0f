// Runs all cases with the package's client, and prints their results: `node PROGRAM TARGETS_AS_JSON`.
import { connect } from "hedgerow/client";
import { CASES } from "./cases.ts";
import { NETWORK_CASES, type NetworkTargets } from "./network-cases.ts";
import { clientsOf, runCases } from "./run-cases.ts";
import { TRANSFER_CASES } from "./transfer-cases.ts";

async function main(targets: NetworkTargets): Promise<void> {
  const [suite, network] = await Promise.all([
    runCases<ReturnType<typeof clientsOf>>(
      connect,
      { ...CASES, ...TRANSFER_CASES },
      (tools) => clientsOf(targets.urls, tools),
      2,
    ),
    runCases(connect, NETWORK_CASES, (tools) => ({ ...targets, ...tools }), 2),
  ]);
  // A client that is never closed must not keep the process alive.
  await connect(targets.urls).listMembers();
  console.log(JSON.stringify({ ...suite, ...network }));
}

void main(JSON.parse(process.argv[2] ?? ""));
