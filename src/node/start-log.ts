import { usageError } from "../errors.ts";
import { withoutQuotes } from "../lease/other-clusters.ts";
import type { Logger } from "../observe/logger.ts";
import { environmentVariable } from "../runtime/system.ts";
import { findAdapter, SHARED_FORMS, shownStore } from "../store/open.ts";

interface StartSettings {
  readonly store: string;
  /** Whether the user named no store, and the node is not on a test's network. */
  readonly isDefaultStore: boolean;
  readonly lockName: string;
  readonly label?: string | null | undefined;
  readonly name?: string | null | undefined;
}

/**
 * Returns the logger of a node, whose first line names the store. The line is written with the next one, so a start that
 * is refused at once prints only its error.
 *
 * Also warns of valid settings that put a node into another cluster than the user probably meant. Throws
 * `invalid_argument` for the default store in Kubernetes, where each pod would grant the same locks.
 */
export function startLog(settings: StartSettings, given: Logger): Logger {
  const store = (findAdapter(settings.store)?.absolute ?? shownStore)(settings.store);
  const logger = withFirstLine(given, () => given.info("starting", { store }));
  const warn = (message: string) => logger.warn(message);

  if (settings.isDefaultStore && environmentVariable("KUBERNETES_SERVICE_HOST") !== null) {
    const fix = `set the store to ${SHARED_FORMS}, or to sqlite:PATH for a single pod`;
    throw usageError(`no store is given, so each pod would be its own cluster: ${fix}`);
  }
  const { lockName, label, name } = settings;
  const split = "so nodes without them are another cluster: keep them on all nodes, or on none";
  if (hasQuotes(lockName)) warn(`the lock name ${lockName} includes its quotes, ${split}`);
  if (hasQuotes(label)) warn(`the label ${label} includes its quotes, ${split}`);
  if (hasQuotes(name)) warn(`the node's name ${name} includes its quotes: remove them`);
  return logger;
}

function withFirstLine(logger: Logger, writeFirstLine: () => void): Logger {
  let isFirst = true;
  const atLevel =
    (level: keyof Logger): Logger["info"] =>
    (...line) => {
      if (isFirst) writeFirstLine();
      isFirst = false;
      logger[level](...line);
    };
  return {
    debug: atLevel("debug"),
    info: atLevel("info"),
    warn: atLevel("warn"),
    error: atLevel("error"),
  };
}

function hasQuotes(text: string | null | undefined): boolean {
  const name = text?.trim() ?? "";
  return withoutQuotes(name) !== name;
}
