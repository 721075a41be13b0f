// Opens an auction, bids, and watches it until it closes: `node bidder.mjs 7`. Needs a running auctioneer.
import { connect, HedgerowError } from "hedgerow-client";
import { Auction } from "./auction.mjs";

const cluster = connect("http://127.0.0.1:9090");
const auction = cluster.actor(Auction, process.argv[2] ?? "1");

await auction.open(10);
console.log(`price ${await auction.bid("ann", 10)}`);
try {
  await auction.bid("bob", 5);
} catch (error) {
  if (!HedgerowError.is(error, "rejected")) throw error;
  console.log(`refused: ${error.rejection?.code}`);
}

for await (const { status, price, bidder } of auction.watch()) {
  console.log(`${status} ${price} ${bidder}`);
  if (status === "closed") break;
}
await cluster.close();
