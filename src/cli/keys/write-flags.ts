import { typedFlags, values } from "../flags.ts";

/** Value of `--if-version` instead of a version: the key must be absent or deleted. */
const NONE = "none";
const NO_CONDITION = "leave the flag out to write on no condition";

/** Flags of all commands that write keys. */
export const WRITE_FLAGS = {
  ...typedFlags("Entry", {
    directWrite: {
      ...values.SWITCH,
      help: "let the called node write to the database itself, instead of passing the write to the leader; the write is then not checked against the leader's lease",
    },
    id: {
      ...values.anyText("ID"),
      verbatim: true,
      help: "id for the new version, which makes a retry safe: the same id is not written twice; default: a new id",
    },
  }),
  ...typedFlags("Conditions", {
    fence: {
      ...values.fence,
      isCondition: true,
      neverEmpty: `give the lock's name, =, and the token that it gave; ${NO_CONDITION}`,
      verbatim: true,
      help: 'write only if the lock NAME has had no later holder than the one with this fencing token, which "hedgerow lock" gives to its command as HEDGEROW_LOCK_TOKEN',
    },
  }),
};

/** Flag of the commands that write one key. */
export const IF_VERSION_FLAG = typedFlags("Conditions", {
  ifVersion: {
    ...values.anyText("VERSION|none"),
    isCondition: true,
    neverEmpty: `give a version, or ${NONE}; ${NO_CONDITION}`,
    verbatim: true,
    help: 'write only if this is the id of the key\'s newest version, as "hedgerow get" prints it; with none, only if the key is absent or deleted',
  },
});

/** The request's `ifVersion` for the value of `--if-version`; undefined: no condition. */
export function ifVersionOf(flag: string): string | undefined {
  if (flag === "") return undefined;
  return flag === NONE ? "" : flag;
}
