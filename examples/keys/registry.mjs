// Registers this process under an ephemeral key, and prints the number of registered processes.
import { connect } from "hedgerow-client";

const key = `pods/${crypto.randomUUID()}`;
const register = () => cluster.put(key, "this pod's URL", { ephemeral: true });
const cluster = connect("http://127.0.0.1:9090", {
  onEphemeralLost: register,
  closeOnSignal: true,
});

const pods = await cluster.mirror("pods/", { onChange: () => console.log(pods.size, "pods") });
await register();
