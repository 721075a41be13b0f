import { adapterFor, shownStore } from "../../store/open.ts";
import { command } from "../command.ts";
import { interruptedError, interruptible } from "../exit.ts";
import { JSON_FLAG, SERVE_FLAGS, typedFlags, values } from "../flags.ts";
import { printJson, warningLogger } from "../output.ts";
import { givenStore, STORE_FLAG } from "./schema-print.ts";

const { lockTable, logTable } = SERVE_FLAGS;
/** Milliseconds after which the command says that it waits. Other commands have timed out by then. */
const SILENT_MS = 30_000;

export default command({
  flags: {
    store: STORE_FLAG,
    lockTable,
    logTable,
    ...typedFlags("Store", {
      timeout: {
        ...values.duration(1000),
        fallback: "10m",
        help: "stop waiting after this long; indexing a large table is slow",
      },
    }),
    ...JSON_FLAG,
  },
  run: interruptible(async ({ runtime, stdout, stderr, stop }, { json, timeout, ...config }) => {
    const store = givenStore(config.store);
    const { name, schema } = adapterFor(store);
    const logger = warningLogger(stderr);
    const options = {
      lockTable: config.lockTable,
      logTable: config.logTable ?? "",
      runtime,
      logger,
    };
    using closing = new DisposableStack();
    const waiting = `waiting for ${shownStore(store)}: a large table or another open transaction can delay this until --timeout\n`;
    const timer = runtime.clock.schedule(SILENT_MS, () => stderr.write(waiting));
    closing.defer(() => timer.cancel());
    const applying = schema?.apply(store, options, { timeoutMs: timeout, signal: stop });
    const added =
      (await applying?.catch((error: unknown) => {
        // The command is safe to run again, even if the outcome of its last statement is unknown.
        throw stop.aborted ? interruptedError(error) : error;
      })) ?? [];
    if (json) return printJson(stdout, added);
    if (schema === null) {
      stdout.write(`${name} creates its tables itself: there is nothing to apply\n`);
    } else if (added.length === 0) {
      stdout.write(`nothing is missing in ${shownStore(store)}\n`);
    }
    for (const what of added) stdout.write(`added ${what}\n`);
    if (added.length > 0) stdout.write(`changed ${shownStore(store)}\n`);
  }),
});
