import { startServedCluster } from "../../kit/http/served-cluster.ts";
import { PROTOCOLS } from "./client-listeners.ts";
import { testKeyCalls } from "./key-calls.ts";

testKeyCalls(() => startServedCluster(), PROTOCOLS);
