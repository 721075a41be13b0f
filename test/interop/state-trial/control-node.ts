// The program with one defect of its steps, which TEST_DEFECT names.
import { DecidingAttempts } from "../../../src/states/deciding-attempts.ts";
import { StoredKeys } from "../../../src/states/stored-keys.ts";

const { prototype } = StoredKeys;
const { commit } = prototype;

const DEFECTS = {
  "no fence": { fenceOf: () => undefined },
  "no versions": { conditionsOf: () => [] },
  "a reply before the commit": {
    async commit(this: StoredKeys, ...given: Parameters<StoredKeys["commit"]>) {
      commit.apply(this, given).catch(console.error);
      return given[1];
    },
  },
} satisfies Record<string, Partial<StoredKeys>>;

const SHARED_BLAME = "shared blame for a crash";

export type StepDefect = keyof typeof DEFECTS | typeof SHARED_BLAME;

const defect = process.env.TEST_DEFECT as StepDefect;
if (defect === SHARED_BLAME)
  Object.assign(DecidingAttempts.prototype, {
    tryAcquire: async () => new DisposableStack(),
    isolate: () => true,
    shareAfterWindows() {},
  } satisfies Partial<DecidingAttempts>);
else Object.assign(prototype, DEFECTS[defect]);
await import("../../../src/main.ts");
