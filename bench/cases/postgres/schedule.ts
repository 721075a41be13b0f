import { scheduleBenchmark } from "../schedule.ts";
import { startPostgres } from "./server.ts";

export const benchmark = scheduleBenchmark(startPostgres);
