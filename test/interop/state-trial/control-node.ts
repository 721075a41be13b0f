// The program with one defect of its steps, which TEST_DEFECT names.
import { DecidingAttempts } from "../../../src/actors/alarms/attempts/deciding-attempts.ts";
import { DueAlarms } from "../../../src/actors/alarms/attempts/due-alarms.ts";
import { Outbox } from "../../../src/attach/outbox.ts";
import { StoredKeys } from "../../../src/actors/steps/stored-keys.ts";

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
const ONE_CANCELLATION = "a cancellation is sent only once";
const OVERTAKING = "a message overtakes a due alarm";

export type StepDefect =
  keyof typeof DEFECTS | typeof SHARED_BLAME | typeof ONE_CANCELLATION | typeof OVERTAKING;

const defect = process.env.TEST_DEFECT as StepDefect;
if (defect === SHARED_BLAME)
  Object.assign(DecidingAttempts.prototype, {
    tryAcquire: async () => new DisposableStack(),
    isolate: () => true,
    shareAfterWindows() {},
  } satisfies Partial<DecidingAttempts>);
else if (defect === ONE_CANCELLATION) Outbox.prototype.canceledNumbers = () => [];
else if (defect === OVERTAKING) DueAlarms.prototype.runBefore = () => false;
else Object.assign(prototype, DEFECTS[defect]);
await import("../../../src/main.ts");
