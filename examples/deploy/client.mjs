// Writes a key to a deployed cluster. Needs HEDGEROW_SERVER and HEDGEROW_TOKEN.
import { connect } from "hedgerow-client";

const cluster = connect(process.env.HEDGEROW_SERVER ?? "", { token: process.env.HEDGEROW_TOKEN });
await cluster.put("greeting", "hello from Node");
await cluster.close();
