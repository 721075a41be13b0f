import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { MAX_KEY_BYTES, MAX_VALUE_BYTES, SPANNER_LIMITS } from "../../limits.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { operandText, OR_STDIN } from "../operand.ts";
import { printWritten } from "./entry-output.ts";
import { IF_VERSION_FLAG, ifVersionOf, WRITE_FLAGS } from "./write-flags.ts";

export default command({
  operands: {
    KEY: `1 to ${MAX_KEY_BYTES} bytes`,
    VALUE: `at most ${MAX_VALUE_BYTES / 2 ** 20} MiB; ${OR_STDIN}`,
  },
  flags: {
    ...typedFlags("Entry", {
      ttl: {
        ...values.optionalTtl,
        neverEmpty: `${values.TTL_FIX}; leave the flag out to keep the key`,
        help: "erase the key and its history after this time, from 1s to 3650d, unless the key is written again",
      },
      noAppend: {
        ...values.SWITCH,
        help: "replace the value without adding to the key's history; versions that were written without this flag stay",
      },
    }),
    ...IF_VERSION_FLAG,
    ...WRITE_FLAGS,
    ...CLIENT_FLAGS,
  },
  async run(context, config, [key = "", given = ""]) {
    const value = await operandText(context, given, SPANNER_LIMITS.valueBytes);
    const { ttl, noAppend, directWrite, id, fence } = config;
    const ifVersion = ifVersionOf(config.ifVersion);
    const options = { noAppend, directWrite, id, fence: fence ?? undefined };
    const written = await withClient(context, config, async (client) => {
      if (ttl === null) return await client.put({ key, value, ifVersion, ...options });
      // Put has no ttl.
      const conditions = ifVersion === undefined ? [] : [{ key, version: ifVersion }];
      const puts = [{ key, value, ttl: durationFromMs(ttl) }];
      return await client.transact({ conditions, puts, ...options });
    });
    printWritten(context.stdout, config.json, { key, ...written });
  },
});
