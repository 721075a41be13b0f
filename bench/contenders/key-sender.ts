// Sends messages of 100 bytes to the owner of `keys` keys, through the node at `url`.
import { connect } from "../../src/client/node.ts";
import { playRole } from "../roles.ts";

await playRole({
  async client({ url, keys }) {
    const cluster = connect(`${url}`);
    const data = new Uint8Array(100);
    await cluster.sendToOwner("first", data); // waits for the service
    return (n) => cluster.sendToOwner(`key-${n % Number(keys)}`, data);
  },
});
