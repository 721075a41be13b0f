// An auction as a durable actor. auctioneer.mjs serves it, and bidder.mjs calls it.
import { actor, Integer, method, Rejected } from "hedgerow-client";

export const Auction = actor({
  prefix: "auctions/",
  initial: { status: "new", price: 0, bidder: "", deadline: /** @type {string | null} */ (null) },
  methods: {
    open: method([Integer], (auction, step, seconds) => {
      if (auction.status !== "new") throw new Rejected("already_open");
      const deadline = new Date(step.time.getTime() + seconds * 1000);
      step.setAlarmAt(deadline);
      auction.status = "open";
      auction.deadline = deadline.toISOString();
    }),
    bid: method([String, Integer], (auction, step, bidder, amount) => {
      const isLate = auction.deadline === null || step.time >= new Date(auction.deadline);
      if (auction.status !== "open" || isLate) throw new Rejected("closed");
      if (amount <= auction.price) throw new Rejected("too_low", `bid more than ${auction.price}`);
      auction.bidder = bidder;
      auction.price = amount;
      return auction.price;
    }),
  },
  onAlarm(auction) {
    auction.status = "closed";
  },
});
