/** Whether tests run in their full length. `bun run accept` sets this for the files that scripts/accept.ts lists. */
export const LONG = process.env.HEDGEROW_LONG === "1";
