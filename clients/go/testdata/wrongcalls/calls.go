// Package wrongcalls has mistakes that the compiler must find. Each line with the comment "wrong" has one.
package wrongcalls

import (
	"context"

	"hedgerow"
)

type Auction struct{ Price int }

type Game struct{ Turn int }

var Auctions = hedgerow.Actor[Auction]{Prefix: "auctions/"}

const (
	Open hedgerow.Action1[Auction, int]              = "open"
	Bid  hedgerow.Method2[Auction, string, int, int] = "bid"
	Move hedgerow.Action0[Game]                      = "move"
)

const (
	Expire hedgerow.Alarm[Auction] = "expire"
	Skip   hedgerow.Alarm[Game]    = "skip"
)

var Handlers = hedgerow.ActorHandlers[Auction]{Actor: Auctions, Methods: hedgerow.Methods[Auction]{Bid.Handle((*Auction).bid)}}

// bid calls itself at another actor, without an initialization cycle.
func (a *Auction) bid(ctx context.Context, step *hedgerow.Step, bidder string, amount int) (int, error) {
	return Bid.Call(ctx, Auctions.At(step.Node, "other"), bidder, amount)
}

func (g *Game) move(context.Context, *hedgerow.Step) error { return nil }

func Calls(ctx context.Context, cluster *hedgerow.Client) (price int, name string, err error) {
	lot := Auctions.At(cluster, "7")
	price, err = Bid.Call(ctx, lot, "ann", 10)
	price, err = Bid.Call(ctx, lot.WithID("bid 1"), "ann", 10)
	price, err = Bid.Call(ctx, lot, "ann", "10")             // wrong
	price, err = Bid.Call(ctx, lot, "ann", 1.5)              // wrong
	price, err = Bid.Call(ctx, lot, "ann")                   // wrong
	price, err = Bid.Call(ctx, lot, "ann", 10, true)         // wrong
	name, err = Bid.Call(ctx, lot, "ann", 10)                // wrong
	price, err = Open.Call(ctx, lot, 10)                     // wrong
	err = Close.Call(ctx, lot)                               // wrong
	err = Move.Call(ctx, lot)                                // wrong
	err = Move.Call(ctx, lot.WithID("move 1"))               // wrong
	_ = Open.Handle((*Auction).bid)                          // wrong
	_ = hedgerow.Methods[Auction]{Move.Handle((*Game).move)} // wrong
	_ = hedgerow.Actors{Auctions}                            // wrong
	return price, name, err
}

func (a *Auction) expire(_ context.Context, step *hedgerow.Step) error {
	Expire.Set(step, 0)
	Expier.Set(step, 0)         // wrong
	Expire.Set(step, step.Time) // wrong
	return nil
}

func Alarms() {
	_ = hedgerow.Alarms[Auction]{Expire.Handle((*Auction).expire, hedgerow.AlarmPolicy{Attempts: 3})}
	_ = hedgerow.Alarms[Auction]{Skip.Handle((*Game).move)} // wrong
	_ = Expire.Handle((*Game).move)                         // wrong
	_ = Expire.Handle((*Auction).bid)                       // wrong
}
