// A script of a page that runs the suite of `Cluster` with the package's bundle for browsers.
import { connect } from "hedgerow/client";
import { CASES } from "../../../kit/cluster-suite/cases.ts";
import { clientsOf, runCases } from "../../../kit/cluster-suite/run-cases.ts";
import { TRANSFER_CASES } from "../../../kit/cluster-suite/transfer-cases.ts";

// One at a time, since a browser has only six connections to a server without HTTP/2.
const run = (urls: string[]) =>
  runCases<ReturnType<typeof clientsOf>>(
    connect,
    { ...CASES, ...TRANSFER_CASES },
    (tools) => clientsOf(urls, tools),
    1,
  );

Object.assign(globalThis, { run });
