import { type Finding, importsOf, loaderOf, locate, type Source } from "./sources.ts";

/** Globals for time, randomness and environment. Other folders get these from src/runtime. */
const BANNED = [
  "Date.now",
  "performance.now",
  "performance.timeOrigin",
  "process.hrtime",
  "process.hrtime.bigint",
  "process.uptime",
  "process.env",
  "Math.random",
  "crypto.randomUUID",
  "crypto.getRandomValues",
  "setTimeout",
  "setImmediate",
  "setInterval",
  "AbortSignal.timeout",
  "Bun.nanoseconds",
  "Bun.sleep",
  "Bun.sleepSync",
  "Bun.env",
  "Bun.randomUUIDv7",
  "import.meta.env",
] as const;

/** Modules that export the same functions. */
const BANNED_MODULES = ["timers", "process", "perf_hooks"].flatMap((name) => [
  name,
  `${name}/promises`,
  `node:${name}`,
  `node:${name}/promises`,
]);

/** Allowed globals by file. */
const EXCEPTIONS: Readonly<Record<string, readonly string[]>> = {
  "src/runtime/real-time.ts": BANNED,
  "src/runtime/system.ts": BANNED,
  "src/runtime/web.ts": BANNED,
  "src/http/dashboard/browser/time.ts": ["Date.now", "setTimeout", "AbortSignal.timeout"],
  "src/http/dashboard/browser/actions.ts": ["crypto.getRandomValues"],
  "src/runtime/process-zone.ts": ["process.env"],
  "src/testing/offline-clock.ts": ["Date.now"],
  "src/testing/start-node.ts": ["process.env"],
  "src/launcher/cache.ts": ["process.env"],
  "src/launcher/fetch-lock.ts": ["setTimeout"],
  "src/launcher/node-main.ts": ["process.env"],
  "src/main.ts": ["process.env"],
  "src/process.ts": BANNED,
};

const MARK = "HEDGEROW_BANNED_";
const markOf = (name: string) => MARK + name.replaceAll(".", "_");

// Bun's parser replaces each use of the global by the mark, but not comments, strings and local names.
const transpiler = new Bun.Transpiler({
  define: Object.fromEntries(
    BANNED.flatMap((name) => [
      [name, markOf(name)],
      [`globalThis.${name}`, markOf(name)],
    ]),
  ),
});

/** Uses of banned globals, and of the wall clock through `new Date()`. */
export function bannedGlobals(sources: readonly Source[]): Finding[] {
  return sources.flatMap((source) => {
    const allowed = EXCEPTIONS[source.path] ?? [];
    const code = transpiler.transformSync(source.text, loaderOf(source));
    const used: string[] = BANNED.filter((name) => new RegExp(`\\b${markOf(name)}\\b`).test(code));
    if (/\bnew Date\b(?!\()/.test(code)) used.push("new Date");
    used.push(...importsOf(source).filter((specifier) => BANNED_MODULES.includes(specifier)));
    return used
      .filter((name) => !allowed.includes(name))
      .map((name) => ({
        path: locate(source, new RegExp(`\\b${name.replaceAll(".", "\\.")}\\b`)),
        problem: `uses ${name}: take a Clock, a Random or an option`,
      }));
  });
}
