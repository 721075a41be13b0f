import type { Adapter } from "../adapter.ts";
import {
  addressProblem,
  reportedAddress,
  schemaOfUrl,
  shownAddress,
  URL_FORM,
} from "./connection/address.ts";

export const postgres: Adapter = {
  name: "PostgreSQL",
  form: URL_FORM,
  isLocal: false,
  hasPassword: true,
  owns: (url) => /^postgres(ql)?:/.test(url),
  problem: addressProblem,
  shown: shownAddress,
  reported: reportedAddress,
  open: async (url, options) => (await import("./open.ts")).openPostgres({ ...options, url }),
  schema: {
    print: async (tables, url) => [
      (await import("./schema/ddl.ts")).schemaScript(tables, schemaOfUrl(url)),
    ],
    apply: async (url, options, call) =>
      (await import("./open.ts")).applySchema({ ...options, url }, call),
  },
  viewStatement: async (url, view) =>
    (await import("./schema/key-view.ts")).keyViewStatement(view, schemaOfUrl(url)),
  check: async (url, options) => (await import("./doctor.ts")).checkPostgres(url, options),
};
