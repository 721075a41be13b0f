/** Whether tests run in their full length. Most parts of `bun run accept` set this. */
export const LONG = process.env.HEDGEROW_LONG === "1";
