import { ownersBenchmark } from "../owners.ts";
import { startPostgres } from "./server.ts";

export const benchmark = ownersBenchmark(startPostgres);
