"""Opens an auction, bids, and watches it close: `python bidder.py ID`. Needs a running auctioneer."""

import sys

from auction import Auction

import hedgerow

with hedgerow.connect("http://127.0.0.1:9090") as cluster:
    auction = cluster.actor(Auction, sys.argv[1])
    auction.call(Auction.open, seconds=10)
    print("price", auction.call(Auction.bid, "ann", 10))
    try:
        auction.call(Auction.bid, "bob", 5)
    except hedgerow.RejectedError as error:
        print("refused:", error.rejection.code)

    for state in auction.watch():
        print(state.status, state.price, state.bidder)
        if state.status == "closed":
            break
