import { startNodes } from "../../contenders/node.ts";
import { expiryBenchmark } from "../expiry.ts";
import { onPostgres } from "./server.ts";

export const benchmark = expiryBenchmark(
  (library) => onPostgres((store) => startNodes(1, undefined, store, library)),
  { latest: 30, p99Ms: 40 },
);
