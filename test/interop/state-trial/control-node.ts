// The program with one defect of its steps, which TEST_DEFECT names.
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

export type StepDefect = keyof typeof DEFECTS;

Object.assign(prototype, DEFECTS[process.env.TEST_DEFECT as StepDefect]);
await import("../../../src/main.ts");
