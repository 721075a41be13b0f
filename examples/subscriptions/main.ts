// Serves the subscriptions, with the client on Bun. Needs `hedgerow dev`, and the two variables of backend.py.
import { attach } from "hedgerow-client";
import { Subscription } from "./subscription";

const { HEDGEROW_SERVER = "http://127.0.0.1:9090", HEDGEROW_TOKEN } = process.env;

await attach(HEDGEROW_SERVER, {
  token: HEDGEROW_TOKEN,
  actors: [Subscription],
  closeOnSignal: true,
});
