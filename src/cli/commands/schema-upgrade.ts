import { usageError } from "../../errors.ts";
import { mayHaveGoReaders, raiseFormatSetting } from "../../store/format-setting.ts";
import { adapterFor, openStore, shownStore } from "../../store/open.ts";
import { command } from "../command.ts";
import { interruptible } from "../exit.ts";
import { JSON_FLAG, SERVE_FLAGS, typedFlags, values } from "../flags.ts";
import { printJson, warningLogger } from "../output.ts";
import { givenStore, STORE_FLAG } from "./schema-print.ts";

const { lockTable, logTable } = SERVE_FLAGS;

/** Uses only the store. Running nodes notice the new format by themselves. */
export default command({
  flags: {
    store: STORE_FLAG,
    lockTable,
    logTable,
    ...typedFlags("Store", {
      noGoReaders: {
        ...values.SWITCH,
        help: "on Spanner, confirm that no Go program will read the log again; a commit may then have several versions of a key",
      },
    }),
    ...JSON_FLAG,
  },
  run: interruptible(async (context, { json, noGoReaders, ...config }) => {
    const { runtime, stdout, stderr, stop: signal } = context;
    const url = givenStore(config.store);
    const tables = { lockTable: config.lockTable, logTable: config.logTable ?? "" };
    await using closing = new AsyncDisposableStack();
    const logger = warningLogger(stderr);
    const store = await openStore(url, { ...tables, runtime, logger, signal });
    closing.defer(() => store.close());
    if (store.log === null) throw usageError("there is no log to upgrade: give a --log-table");
    if (noGoReaders && !mayHaveGoReaders(store)) {
      throw usageError(`no Go program reads ${adapterFor(url).name}: drop --no-go-readers`);
    }
    const setting = await raiseFormatSetting(store.settings, noGoReaders, { signal });
    if (json) return printJson(stdout, setting);
    const readers = setting.noGoReaders ? ", not for Go readers" : "";
    stdout.write(`the log in ${shownStore(url)} has format ${setting.format}${readers}\n`);
  }),
});
