import { expect, test } from "bun:test";
import { PasswordMask } from "../../../src/runtime/passwords.ts";
import { shellWord } from "../../../src/runtime/printed-command.ts";

test.each(["\\", "'", '"', "\t", " ", "é"])(
  "a password with %j is hidden in a printed command, also in JSON",
  (character) => {
    const url = `postgres://app:hunter${character}two@db/shop`;
    const mask = new PasswordMask([url]);
    for (const message of [shellWord(url), JSON.stringify(shellWord(url))])
      expect(mask.hide(message)).toContain("postgres://...@db/shop");
  },
);
