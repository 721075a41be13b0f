// Runs one transaction for each of TRANSACTIONS through pg. drivers.test.ts describes them.
import { createRequire } from "node:module";
import { actor, method, queuedCall } from "hedgerow-client";

const { Client } = createRequire(import.meta.url)("pg"); // an import would ignore NODE_PATH
const Subscription = actor({
  prefix: "subscriptions/",
  initial: {},
  methods: { note: method([String], () => {}) },
});

const client = new Client(process.env.DATABASE_URL);
await client.connect();
for (const { customer, note, commits } of JSON.parse(process.env.TRANSACTIONS)) {
  const call = queuedCall(Subscription, "ann").note(note);
  await client.query("BEGIN");
  await client.query("INSERT INTO customers VALUES ($1)", [customer]);
  await client.query("SELECT hedgerow.queue_subscriptions($1, $2)", call);
  await client.query(commits ? "COMMIT" : "ROLLBACK");
}
await client.end();
