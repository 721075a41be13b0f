import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { Adapter } from "../adapter.ts";

const SCHEME = "sqlite:";
const pathOf = (url: string) => url.slice(SCHEME.length);

export const sqlite: Adapter = {
  name: "SQLite",
  form: `${SCHEME}PATH`,
  isLocal: true,
  hasPassword: false,
  owns: (url) => url.startsWith(SCHEME) && url !== SCHEME,
  problem: () => null,
  shown: (url) => url,
  absolute: (url) => `${SCHEME}${resolve(pathOf(url))}`,
  isMissing: (url) => !existsSync(pathOf(url)),
  open: async (url, options) =>
    (await import("./open.ts")).openSqlite({ ...options, path: pathOf(url) }),
  schema: null,
  check: async (url, options) => (await import("./doctor.ts")).checkSqlite(pathOf(url), options),
  copy: async (url, file) => (await import("./backup.ts")).copyDatabase(resolve(pathOf(url)), file),
  takesWrites: async (url) => (await import("./lock-holder.ts")).takesWrites(pathOf(url)),
};
