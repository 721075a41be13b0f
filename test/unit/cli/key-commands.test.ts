import { startServedCluster } from "../../kit/http/served-cluster.ts";
import { testKeyCommands } from "./key-commands.ts";

testKeyCommands(() => startServedCluster());
