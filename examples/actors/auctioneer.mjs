// Serves all auctions. Needs `hedgerow dev`.
import { attach } from "hedgerow-client";
import { Auction } from "./auction.mjs";

await attach("http://127.0.0.1:9090", { actors: [Auction], closeOnSignal: true });
