import type { Case } from "./case.ts";
import { COLLECTIONS } from "./cases/collections.ts";
import { RECORDS } from "./cases/records.ts";
import { SCALARS } from "./cases/scalars.ts";
import { TIMES } from "./cases/times.ts";

export const TABLE: readonly Case[] = [...SCALARS, ...TIMES, ...COLLECTIONS, ...RECORDS];
