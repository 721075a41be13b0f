#!/usr/bin/env bun
// The start of the program. The modules load after a sidecar has replaced its process, so they load once.

/** Maximum concurrent fetches of a process. Bun reads the variable at process start; its default is 256. */
const FETCHES_VARIABLE = "BUN_CONFIG_MAX_HTTP_REQUESTS";
const MAX_FETCHES = "1024";

// Only the callbacks of a sidecar need so many.
const hasCallbacks =
  process.argv.some((word) => /^--on-(send|broadcast|key)\b/.test(word)) ||
  ["SEND", "BROADCAST", "KEY"].some((kind) => process.env[`HEDGEROW_ON_${kind}`]);

if (process.argv[2] === "serve" && hasCallbacks && process.env[FETCHES_VARIABLE] === undefined) {
  const script = Bun.main.startsWith("/$bunfs/") ? [] : [...process.execArgv, Bun.main];
  const argv = [process.execPath, ...script, ...process.argv.slice(2)];
  process.execve?.(process.execPath, argv, { ...process.env, [FETCHES_VARIABLE]: MAX_FETCHES });
}

await import("./process.ts");
