import { failed, passed, type Finding } from "../../observe/finding.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { MARKS_FORMAT, mayHaveGoReaders, readFormatSetting } from "../../store/format-setting.ts";
import { LOCK_ROW_PREFIX } from "../../store/reserved-names.ts";
import type { Store } from "../../store/ports.ts";

const CHECK = "log format";

/** Reports the log's format, and how to upgrade it. Nodes run with format 1 only on the tables of Go's hedge. */
export async function checkLogFormat(store: Store, options: CallOptions): Promise<Finding[]> {
  if (store.log === null) return [];
  const { format, noGoReaders } = await readFormatSetting(store.settings, options);
  if (format >= MARKS_FORMAT) {
    const readers = noGoReaders ? "; not for Go readers" : "";
    return [passed(CHECK, `${format}, with deletes, expiry and transactions${readers}`)];
  }
  const upgrade = "run `hedgerow schema upgrade`";
  if (mayHaveGoReaders(store)) {
    const fix = `if Go's readers tolerate empty values for deleted keys, ${upgrade}`;
    return [passed(CHECK, `1, without deletes, expiry and transactions; ${fix}`)];
  }
  if ((await store.lock.list(LOCK_ROW_PREFIX, options)).length <= 1)
    return [passed(CHECK, "1; the first node that starts upgrades it")];
  const problem = "1, on tables of several clusters, so no node starts";
  return [failed(CHECK, problem, `once no node of 0.1.0 uses them, ${upgrade}`)];
}
