import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { sourcesOf } from "../repo/house/sources.ts";

// Files of src that decode data, with the test here that gives them invalid data. A new decoder fails this test until
// it is listed.

/** Matches files that decode text or bytes. Parsers of numbers and names are tested through these files. */
const DECODES =
  /JSON\.parse|fromBinary|fromJson|BinaryReader|DataView|readDoubleLE|TextDecoder|decode(Strict)?Utf8|X509Certificate|createPrivateKey|Date\.parse|parseInt|safeParse|z\.transform|new URL\(|endStreamFromJson|errorFromJsonBytes|\.exec\(|\.match\(|readFile/;

/** Examples in docstrings decode nothing. */
const DOCSTRING_LINE = /^ *\* .*$/gm;

const CHECKED_ADDRESS = "parses an address that the client has checked";
const MESSAGE_TEXT = "converts a message's bytes to text, which cannot fail";
const SYSTEM = "decodes data of the kernel";

/** By file, folder, or beginning of both: the test, or the reason why the data cannot be invalid. */
const TESTED_BY: Readonly<Record<string, string>> = {
  "attach/attachments.ts": "matches an id with one pattern, only to choose the error",
  "cli/argument-encoding.ts": SYSTEM,
  "cli/client.ts": "command-line.test.ts",
  "cli/dev/": "decodes data of nodes that `dev` started, and of its dashboard",
  "cli/drill": "decodes data of other processes of the same drill",
  "cli/exit.ts": "parses the end of an error's message",
  "cli/find-token.ts": "takes a token from its line with one pattern",
  "cli/inbox/discard-prefix.ts":
    "only compares a message's method, and skips a message that is not JSON",
  "cli/k8s/login-file.ts": "splits a checked URL at its question mark",
  "cli/k8s/options.ts": "command-line.test.ts",
  "cli/k8s/root-cert.ts": "copies PEM blocks into a manifest, and decodes none",
  "cli/k8s/scope-list.ts": "command-line.test.ts",
  "cli/keys/txn.ts": "command-line.test.ts",
  "cli/output.ts": "cli-replies.test.ts",
  "cli/transfer/": "import-files.test.ts",
  "client/claims/claim-renewals.ts": "renewal-responses.test.ts",
  "client/client-options.ts": CHECKED_ADDRESS,
  "client/connect-options.ts": "decodes nothing: an error's fix names readFileSync",
  "client/transport/call-limiters.ts":
    "matches the start of the program's own key with one pattern",
  "client/transport/connection.ts": "client-answers.test.ts",
  "client/transport/idle-timeout.ts": CHECKED_ADDRESS,
  "client/transport/response-decoder.ts": "client-answers.test.ts",
  "client/transport/node-http.ts": CHECKED_ADDRESS,
  "cli/serve/named-alarms-flag.ts": "flags.test.ts",
  "cli/values.ts": "flags.test.ts",
  "hashing/key.ts": "splits its own digest",
  "hashing/xxh64.ts": "hashes any bytes",
  "hedge-peers/protocol.ts": "hedge-peers.test.ts",
  "http/access/access.ts": "client-access.test.ts",
  "socket-io/message-lines.ts": "socket-io.test.ts",
  "portable/actors/state-version.ts":
    "reads a version with one pattern, or else as any state is read",
  "portable/actors/step-names.ts": "reads the method of a message, only to name its step",
  "http/access/scope.ts": "matches an entry of the operator's token file with one pattern",
  "http/body.ts": "client-api.test.ts",
  "http/access/client-tls.ts": "files.test.ts",
  "http/dashboard/browser/": "decodes responses of the page's own node, in its browser",
  "http/dashboard/requests.ts": "parses a URL that the listener has parsed",
  "http/demo": MESSAGE_TEXT,
  "http/access/guard.ts": "client-api.test.ts",
  "http/access/tokens.ts": "files.test.ts",
  "http/access/trusted-proxies.ts": "flags.test.ts",
  "http/connect/web-text.ts": "client-api.test.ts",
  "launcher/download-bun.ts": "reads a package only to compare its pinned checksum",
  "launcher/node-main.ts": "parses the URL of its own file",
  "launcher/unpack-pnp.ts": "copies files without decoding them",
  "lease/row-name.ts": "rows-cluster.test.ts",
  "lease/lock-holder.ts": "lock-holder.test.ts",
  "keys/read/cursor.ts": "cursors.test.ts",
  "keys/expiry/due-rows.ts": "rows-due.test.ts",
  "keys/read/page.ts": "client-api.test.ts",
  "keys/state-prefixes/prefix-setting.ts": "rows-state-prefixes.test.ts",
  "keys/watch/key-watch.ts": "cursors.test.ts",
  "node/node-store.ts": "decodes what the former program of this process left in its environment",
  "node/options/": "flags.test.ts",
  "observe/ot": "parses variables of OpenTelemetry, which the user of the process sets",
  "owners/participants.ts": "rows-owners.test.ts",
  "router/health-check.ts": "decodes responses of the node's own application",
  "router/http2/hpack.ts": "http2.test.ts",
  "router/key-source.ts": "flags.test.ts",
  "router/request-keys.ts": "http1.test.ts",
  "testing/start-node.ts": "matches a flag of the user's test with one pattern",
  "testing/find-command.ts": "reads package.json files of the user, and skips an invalid one",
  "tls/authority.ts": "rows-node.test.ts",
  "portable/work/stack-tag.ts": "finds its own function names in the runtime's stack trace",
  "portable/messages/message-data.ts":
    "decodes a program's own message, and turns each failure into one error",
  "rpc/body-reader.ts": "http1.test.ts",
  "tls/certificates.ts": "decodes a CA that authority.ts has checked",
  "http/connect/open-call.ts": "alone/grpc.ts",
  "rpc/codec.ts": "messages.test.ts",
  "rpc/envelopes.ts": "peer-wire.test.ts",
  "rpc/errors.ts": "peer-wire.test.ts",
  "rpc/foreign-parts.ts": "only finds parts of an error's text, which cannot fail",
  "tls/file-credentials.ts": "files.test.ts",
  "tls/pem.ts": "files.test.ts",
  "actors/activities/activity-marker.ts": "rows-activities.test.ts",
  "actors/activities/worker-requests.ts": "rows-activities.test.ts",
  "actors/activities/owner/activity-change.ts":
    "parses an input only to check it, and fails the step",
  "portable/activities/checked-activities.ts":
    "parses an input or a result, and a failure fails its handler",
  "testing/memory-activities.ts": "parses JSON that it has just encoded",
  "actors/workers/prefix-workers.ts": "worker-routes.test.ts",
  "rpc/message-wire.ts": "plain-codec.test.ts",
  "rpc/proxy-error.ts": "client-answers.test.ts",
  "rpc/server.ts": "peer-wire.test.ts",
  "peers/link/frames.ts": "stream-frames.test.ts",
  "peers/http1.ts": "http1.test.ts",
  "runtime/hosts.ts": "flags.test.ts",
  "runtime/memory-limit.ts": SYSTEM,
  "runtime/passwords.ts": "passwords.test.ts",
  "runtime/process": SYSTEM,
  "runtime/runtime.ts": "parses characters of a new id",
  "runtime/sandbox.ts": SYSTEM,
  "runtime/secret-file.ts": "files.test.ts",
  "runtime/secrets.ts": "only replaces parts of an error's text, which cannot fail",
  "runtime/signals.ts": SYSTEM,
  "runtime/system-file.ts": SYSTEM,
  "runtime/system.ts": SYSTEM,
  "runtime/text.ts": "files.test.ts",
  "runtime/utf8.ts": "only calls TextDecoder, and each of its callers is listed here",
  "sidecar/callback.ts": "callback-replies.test.ts",
  "portable/actors/actor-": "actor-calls.test.ts",
  "portable/values/actor-arguments.ts": "actor-calls.test.ts",
  "portable/values/dropped-fields.ts": "copies a value that it has just encoded",
  "portable/values/faithful-json.ts": "steps.test.ts",
  "portable/actors/queued-call.ts": "checks a message that it has just encoded",
  "portable/values/state-json.ts": "steps.test.ts",
  "sidecar/step-json.ts": "steps.test.ts",
  "actors/steps/call-records.ts":
    "finds the first line of a reply, and leaves any other reply whole",
  "actors/admin/edit-alarm-once.ts": "peer-routes.test.ts",
  "actors/steps/canonical-json.ts": "canonical-json.test.ts",
  "actors/inbox/admin/listed-call.ts": "cursors.test.ts",
  "store/postgres/inbox/inbox-ddl.ts":
    "matches a function's body with two patterns, and skips any other function",
  "store/postgres/inbox/inbox-setup.ts": "takes the fix from an error's message with one pattern",
  "store/queue-grants.ts": "flags.test.ts",
  "store/postgres/connection/address.ts": "flags.test.ts",
  "store/postgres/connection/follow-user.ts":
    "compares the user of a login that is already decoded",
  "store/postgres/connection/login-source.ts": "takes a file's text as the password",
  "store/postgres/connection/read-file.ts": "returns a file's text to the parsers of this folder",
  "store/postgres/connection/url": "flags.test.ts",
  "store/postgres/connection/parameters.ts": "flags.test.ts",
  "store/postgres/connection/tls-settings.ts":
    "reads the files of TLS, and leaves their decoding to Bun",
  "store/postgres/keys/prefix-reader.ts": "finds the last ASCII character of a prefix",
  "store/postgres/schema/prefix-objects.ts":
    "splits the name of a view or function with one pattern",
  "store/postgres/schema/schema.ts":
    "takes the server's message from an error that errors.ts has written",
  "store/postgres/connection/used-servers.ts": "decodes a server's name that a node wrote",
  "store/postgres/semaphores.ts": "splits the position that its previous call has returned",
  "store/semaphore-rows.ts": "rows-sqlite.test.ts",
  "store/spanner/client.ts": "parses SPANNER_EMULATOR_HOST, which the user of the process sets",
  "store/spanner/lock-row.ts": "rows-spanner.test.ts",
  "store/spanner/path.ts": "flags.test.ts",
  "store/spanner/values.ts": "rows-spanner.test.ts",
  "store/sqlite/lock-holder.ts": SYSTEM,
  "store/sqlite/mount.ts": "rows-node.test.ts",
  "api/checks/cron-expression.ts": "client-cron.test.ts",
  "api/checks/interval-expression.ts": "client-cron.test.ts",
  "schedules/": "rows-schedules.test.ts",
};

test("every file in src that decodes data is listed with its test", async () => {
  const sources = await sourcesOf("src");
  const entries = Object.entries(TESTED_BY);
  const isListed = (path: string) => entries.some(([start]) => path.startsWith(`src/${start}`));
  const decoders = sources
    .filter(({ text }) => DECODES.test(text.replace(DOCSTRING_LINE, "")))
    .map(({ path }) => path);
  expect(decoders.filter((path) => !isListed(path))).toEqual([]);
  for (const [start, by] of entries) {
    expect(
      decoders.some((path) => path.startsWith(`src/${start}`)),
      start,
    ).toBe(true);
    if (by.endsWith(".ts")) expect(existsSync(join(import.meta.dir, by)), by).toBe(true);
  }
});
