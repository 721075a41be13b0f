import { join } from "node:path";
import { installPythonClient } from "../../kit/python.ts";
import { buildGoProgram, GO_CLIENT } from "../go-kit.ts";

/** Returns the command of a driver, after it has built what that needs. `folder` is empty, for temporary files. */
export type PrepareDriver = (folder: string) => Promise<readonly string[]>;

const here = (file: string) => join(import.meta.dir, file);

const GO_DRIVER = [here("driver.go"), here("live-updates.go")] as const;

export const DRIVERS: Readonly<Record<string, PrepareDriver>> = {
  Node: async () => ["node", here("driver.mjs")],
  "Python with threads": async () => [await installPythonClient(), here("driver_threads.py")],
  "Python with asyncio": async () => [await installPythonClient(), here("driver_asyncio.py")],
  Go: async () => [await buildGoProgram(GO_DRIVER)],
};

/** Changes of the client's code after which it counts from the reply: for renewals, and for grants. */
const FROM_REPLY = [
  [/(\?\? "alone"), request\d*\.sentAt, now\)/, "$1, now, now)"],
  [/sentAt,(\s+wantedMs: calls\d*\.wantedMs)/, "sentAt: runtime.clock.now(),$1"],
] as const;

/** Changes after which a resumed stream starts at the newest state, of a key and of a prefix, and has no gap. */
const RESUMING_WRONGLY = [
  [
    /lastVersion \} = (\w+);/,
    "lastVersion } = $1.isAfterSeenVersion ? { lastVersion: null } : $1;",
  ],
  [/cursor: \w+\?\.cursor \?\? (\w+),/, "cursor: $1,"],
  [/(\{ \.\.\.response\d*), gap: (true|!0) \}/, "$1 }"],
] as const;

/** Changes after which a subscription asks for no resume token, and yields no gap. */
const DROPPING_TOKENS = [
  [/resumable: (true|!0)/, "resumable: false"],
  [/this\.#hasGap = value\.gap/, "this.#hasGap = false"],
] as const;

/** A pattern in the code of a client, and its replacement. */
export type CodeChange = readonly [right: RegExp, wrong: string];

export function changedCode(code: string, changes: readonly CodeChange[]): string {
  for (const [right, wrong] of changes) {
    if (!right.test(code))
      throw new Error(`the client has no ${right}: run bun run generate, or correct the control`);
    code = code.replace(right, wrong);
  }
  return code;
}

/** A program for Node, with these changes of its client. */
export function changedNodeProgram(path: string, changes: readonly CodeChange[]): PrepareDriver {
  return async (folder) => {
    const { outputs } = await Bun.build({ entrypoints: [path], target: "node" });
    const code = (await outputs[0]?.text()) ?? "";
    await Bun.write(join(folder, "control.mjs"), changedCode(code, changes));
    return ["node", join(folder, "control.mjs")];
  };
}

/** A program for Go, with this change in one file of its client. */
export function changedGoProgram(path: string, file: string, change: CodeChange): PrepareDriver {
  return async (folder) => {
    const [original, changed] = [join(GO_CLIENT, file), join(folder, file)];
    await Bun.write(changed, changedCode(await Bun.file(original).text(), [change]));
    const client = { name: "control", folder: GO_CLIENT, overlay: { [original]: changed } };
    return [await buildGoProgram(path, client)];
  };
}

/** The driver for Go, with a client whose caller awaits the release of a grant that was never confirmed. */
export const AWAITING_RELEASE = changedGoProgram(here("driver.go"), "claim.go", [
  /await\(ctx, released\)/,
  "<-released",
]);

/** The driver for Node, with these changes of its client. */
export function changedNodeDriver(...changes: readonly CodeChange[]): PrepareDriver {
  return changedNodeProgram(here("driver.mjs"), changes);
}

/** The driver for Node, with a client that counts each lease from the reply, and resumes its streams wrongly. */
export const CONTROL = changedNodeDriver(...FROM_REPLY, ...RESUMING_WRONGLY);

/** The driver for Node, with a client that subscribes at the next node without a position, and reports no gap. */
export const WITHOUT_HAND_OVER = changedNodeDriver(...DROPPING_TOKENS);
