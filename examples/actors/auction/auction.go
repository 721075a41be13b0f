// Package auction is an auction as a durable actor. The auctioneer serves it, and the bidder calls it.
package auction

import (
	"context"
	"fmt"
	"time"

	"hedgerow"
)

type Auction struct {
	Status   string     `json:"status"` // "new", "open" or "closed"
	Price    int        `json:"price"`
	Bidder   string     `json:"bidder"`
	Deadline *time.Time `json:"deadline"`
}

var Actor = hedgerow.Actor[Auction]{Prefix: "auctions/", Initial: Auction{Status: "new"}}

const (
	Open hedgerow.Action1[Auction, int]              = "open" // takes the seconds until the deadline
	Bid  hedgerow.Method2[Auction, string, int, int] = "bid"  // takes a bidder and an amount, and returns the price
)

var Handlers = hedgerow.ActorHandlers[Auction]{
	Actor:   Actor,
	Methods: hedgerow.Methods[Auction]{Open.Handle((*Auction).open), Bid.Handle((*Auction).bid)},
	OnAlarm: (*Auction).close,
}

func (a *Auction) open(_ context.Context, step *hedgerow.Step, seconds int) error {
	if a.Status != "new" {
		return hedgerow.Reject("already_open", "the auction is "+a.Status)
	}
	deadline := step.Time.Add(time.Duration(seconds) * time.Second)
	a.Status, a.Deadline = "open", &deadline
	step.SetAlarmAt(deadline)
	return nil
}

func (a *Auction) bid(_ context.Context, step *hedgerow.Step, bidder string, amount int) (int, error) {
	if a.Status != "open" || !step.Time.Before(*a.Deadline) {
		return 0, hedgerow.Reject("closed", "the auction takes no bids")
	}
	if amount <= a.Price {
		return 0, hedgerow.Reject("too_low", fmt.Sprint("bid more than ", a.Price))
	}
	a.Price, a.Bidder = amount, bidder
	return a.Price, nil
}

func (a *Auction) close(context.Context, *hedgerow.Step) error {
	a.Status = "closed"
	return nil
}
