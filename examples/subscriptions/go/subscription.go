package main

import (
	"context"
	"fmt"
	"time"

	"hedgerow"
)

const (
	day   = 24 * time.Hour
	month = 30 * day
)

type Subscription struct {
	Status     string `json:"status"`
	Revision   int    `json:"revision"`
	Referrer   string `json:"referrer"`
	PaidMonths int    `json:"paid_months"`
	FreeMonths int    `json:"free_months"`
}

var Subscriptions = hedgerow.Actor[Subscription]{Prefix: "subscriptions/", Initial: Subscription{Status: "new"}}

const (
	Start        hedgerow.Action1[Subscription, string] = "start" // takes the referrer
	AddFreeMonth hedgerow.Action0[Subscription]         = "add_free_month"

	Renew   hedgerow.Alarm[Subscription] = "renew"
	Charge  hedgerow.Alarm[Subscription] = "charge"
	Suspend hedgerow.Alarm[Subscription] = "suspend"
	Reward  hedgerow.Alarm[Subscription] = "reward"
	SaveRow hedgerow.Alarm[Subscription] = "save_row"
)

var Handlers = hedgerow.ActorHandlers[Subscription]{
	Actor: Subscriptions,
	Methods: hedgerow.Methods[Subscription]{
		Start.Handle((*Subscription).start),
		AddFreeMonth.Handle((*Subscription).addFreeMonth),
	},
	Alarms: hedgerow.Alarms[Subscription]{
		Renew.Handle((*Subscription).renew),
		Charge.Handle((*Subscription).charge, hedgerow.AlarmPolicy{LongestPause: time.Hour}),
		Suspend.Handle((*Subscription).suspend),
		Reward.Handle((*Subscription).reward, hedgerow.AlarmPolicy{Attempts: 150}), // about a day
		SaveRow.Handle((*Subscription).saveRow),
	},
}

func (s *Subscription) start(_ context.Context, step *hedgerow.Step, referrer string) error {
	if s.Status != "new" {
		return hedgerow.Reject("already_started", "")
	}
	s.Referrer = referrer
	s.setStatus(step, "trial")
	Renew.Set(step, 14*day)
	return nil
}

func (s *Subscription) addFreeMonth(context.Context, *hedgerow.Step) error {
	s.FreeMonths++
	return nil
}

func (s *Subscription) renew(_ context.Context, step *hedgerow.Step) error {
	if s.FreeMonths > 0 {
		s.FreeMonths--
		Renew.Set(step, month)
	} else {
		Charge.Set(step, 0)
		Suspend.Set(step, 7*day)
	}
	return nil
}

func (s *Subscription) charge(ctx context.Context, step *hedgerow.Step) error {
	if err := postCharge(ctx, fmt.Sprintf("%s/%d", step.Key, s.PaidMonths)); err != nil {
		return err
	}
	s.PaidMonths++
	s.setStatus(step, "active")
	Suspend.Cancel(step)
	Renew.Set(step, month)
	if s.Referrer != "" && s.PaidMonths == 1 {
		Reward.Set(step, 0)
	}
	return nil
}

func (s *Subscription) suspend(_ context.Context, step *hedgerow.Step) error {
	s.setStatus(step, "suspended") // until a retry of the charge succeeds
	return nil
}

func (s *Subscription) reward(ctx context.Context, step *hedgerow.Step) error {
	referrer := Subscriptions.At(step.Node, s.Referrer)
	return AddFreeMonth.Call(ctx, referrer.WithID(step.Key, hedgerow.IDTTL(month)))
}

func (s *Subscription) saveRow(ctx context.Context, step *hedgerow.Step) error {
	_, err := db.ExecContext(ctx, saveRowSQL, step.Key, s.Status, s.Revision)
	return err
}

func (s *Subscription) setStatus(step *hedgerow.Step, status string) {
	s.Status = status
	s.Revision++
	SaveRow.Set(step, 0)
}
