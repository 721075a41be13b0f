import { rmSync } from "node:fs";
import { HedgerowError, usageError } from "../../errors.ts";
import { findAdapter, shownStore } from "../../store/open.ts";
import { createFile } from "../../store/sqlite/create-file.ts";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { createWhole } from "../create-whole.ts";
import { SERVE_FLAGS, typedFlags, values } from "../flags.ts";

export default command({
  operands: { FILE: "file to create" },
  flags: {
    store: { ...SERVE_FLAGS.store, help: "the SQLite file that the cluster uses, as sqlite:PATH" },
    ...typedFlags("Output", {
      fill: {
        ...values.SWITCH,
        hidden: true,
        help: "write into FILE, which must exist and be empty",
      },
    }),
  },
  async run(context, config, [file = ""]) {
    const adapter = findAdapter(config.store);
    if (adapter?.copy === undefined) {
      throw usageError(
        `--store ${shownStore(config.store)} is not a SQLite file: use the backups of the database itself`,
      );
    }
    if (config.fill) return adapter.copy(config.store, file);
    await createWhole(file, context.runtime.random.id(), async (partial) => {
      createFile(partial);
      try {
        await fillByChild(context, config.store, partial);
      } finally {
        rmSync(`${partial}-journal`, { force: true });
      }
    });
    context.stdout.write(`copied ${config.store} to ${file}\n`);
  },
});

/** Copies in a separate process, which can be stopped at any time, since SQLite copies without a pause. */
async function fillByChild(
  { program, environment, stop }: CliContext,
  store: string,
  partial: string,
): Promise<void> {
  const child = Bun.spawn([...program, "backup", "--fill", "--store", store, "--", partial], {
    env: { ...environment },
    stdin: "ignore",
    stdout: "ignore",
    stderr: "pipe",
    signal: stop,
    killSignal: "SIGKILL",
  });
  const stderr = await new Response(child.stderr).text();
  const code = await child.exited;
  if (stop.aborted) throw new HedgerowError("canceled", "stopped: no file was created");
  if (code === 0) return;
  const message = stderr.trim().replace(/^hedgerow backup: /, "");
  throw new HedgerowError("store_failed", message || `SQLite ended with code ${code}: try again`);
}
