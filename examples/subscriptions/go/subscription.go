package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"hedgerow"
)

const (
	day   = 24 * time.Hour
	month = 30 * day

	monthlyCents = 900
)

type Invoice struct {
	Number int `json:"number"`
	Cents  int `json:"cents"`
}

type Subscription struct {
	Status          string    `json:"status"`
	Revision        int64     `json:"revision"`
	PaidMonths      int       `json:"paid_months"`
	Declines        int       `json:"declines"`
	IsCharging      bool      `json:"is_charging"`
	UnsavedInvoices []Invoice `json:"unsaved_invoices,omitempty"`
}

// Without this rejection, a call with a mistyped id would store a new actor.
var errNotStarted = hedgerow.Reject("not_started", "")

var Subscriptions = hedgerow.Actor[Subscription]{Prefix: "subscriptions/", Initial: Subscription{Status: "new"}}

const (
	Start      hedgerow.Action0[Subscription] = "start"
	Close      hedgerow.Action0[Subscription] = "close"
	RefreshRow hedgerow.Action0[Subscription] = "refresh_row"

	Renew        hedgerow.Alarm[Subscription] = "renew"
	Charge       hedgerow.Alarm[Subscription] = "charge"
	Suspend      hedgerow.Alarm[Subscription] = "suspend"
	SaveInvoices hedgerow.Alarm[Subscription] = "save_invoices"
	SaveRow      hedgerow.Alarm[Subscription] = "save_row"
	Remove       hedgerow.Alarm[Subscription] = "remove"
)

var Handlers = hedgerow.ActorHandlers[Subscription]{
	Actor: Subscriptions,
	Methods: hedgerow.Methods[Subscription]{
		Start.Handle((*Subscription).start),
		Close.Handle((*Subscription).close),
		RefreshRow.Handle((*Subscription).refreshRow),
	},
	Alarms: hedgerow.Alarms[Subscription]{
		Renew.Handle((*Subscription).renew),
		Charge.Handle((*Subscription).charge, hedgerow.AlarmPolicy{LongestPause: time.Hour}),
		Suspend.Handle((*Subscription).suspend),
		SaveInvoices.Handle((*Subscription).saveInvoices),
		SaveRow.Handle((*Subscription).saveRow),
		Remove.Handle((*Subscription).remove),
	},
}

func (s *Subscription) start(_ context.Context, step *hedgerow.Step) error {
	if s.Status != "new" {
		return hedgerow.Reject("already_started", "")
	}
	s.setStatus(step, "trial")
	Renew.Set(step, 14*day)
	return nil
}

func (s *Subscription) close(_ context.Context, step *hedgerow.Step) error {
	if s.Status == "new" {
		return errNotStarted
	}
	Renew.Cancel(step)
	Suspend.Cancel(step)
	if s.IsCharging { // the card may be charged already, so charge must record the result first
		s.setStatus(step, "closing")
		return nil
	}
	Charge.Cancel(step)
	s.setStatus(step, "closed")
	Remove.Set(step, month) // long after the last write of the row
	return nil
}

// An operator calls refreshRow after a revert of the state.
func (s *Subscription) refreshRow(_ context.Context, step *hedgerow.Step) error {
	if s.Status == "new" {
		return errNotStarted
	}
	s.setStatus(step, s.Status)
	return nil
}

func (s *Subscription) renew(_ context.Context, step *hedgerow.Step) error {
	Charge.Set(step, 0)
	Suspend.Set(step, 7*day)
	return nil
}

func (s *Subscription) charge(ctx context.Context, step *hedgerow.Step) error {
	if !s.IsCharging { // stored before the provider is called, so close knows of the charge
		s.IsCharging = true
		Charge.Set(step, 0)
		return nil
	}
	isPaid, err := chargeCard(ctx, fmt.Sprintf("%s/%d/%d", step.Key, s.PaidMonths, s.Declines))
	if err != nil {
		return err // the retry has the same key
	}
	s.IsCharging = false
	if isPaid {
		s.PaidMonths++
		s.UnsavedInvoices = append(s.UnsavedInvoices, Invoice{Number: s.PaidMonths, Cents: monthlyCents})
		SaveInvoices.Set(step, 0)
	} else {
		s.Declines++ // the next charge gets a new key
	}
	switch {
	case s.Status == "closing":
		return s.close(ctx, step)
	case isPaid:
		s.setStatus(step, "active")
		Suspend.Cancel(step)
		Renew.Set(step, month)
	default:
		Charge.Set(step, day)
	}
	return nil
}

func (s *Subscription) suspend(_ context.Context, step *hedgerow.Step) error {
	s.setStatus(step, "suspended") // until a charge succeeds
	return nil
}

func (s *Subscription) saveInvoices(ctx context.Context, step *hedgerow.Step) error {
	customer := strings.TrimPrefix(step.Key, Subscriptions.Prefix)
	for _, invoice := range s.UnsavedInvoices {
		if err := execSQL(ctx, saveInvoiceSQL, customer, invoice.Number, invoice.Cents); err != nil {
			return err
		}
	}
	s.UnsavedInvoices = nil
	return nil
}

func (s *Subscription) saveRow(ctx context.Context, step *hedgerow.Step) error {
	return execSQL(ctx, saveRowSQL, step.Key, s.Status, s.Revision)
}

func (s *Subscription) remove(ctx context.Context, step *hedgerow.Step) error {
	if err := s.saveInvoices(ctx, step); err != nil { // the deletion would drop those that are still unsaved
		return err
	}
	if err := execSQL(ctx, "DELETE FROM subscriptions WHERE key = $1", step.Key); err != nil {
		return err
	}
	step.Delete()
	return nil
}

func (s *Subscription) setStatus(step *hedgerow.Step, status string) {
	s.Status = status
	s.Revision = max(s.Revision+1, step.Time.UnixMilli()) // also rises after a revert
	if SaveRow.Time(step).IsZero() {
		SaveRow.Set(step, time.Second)
	}
}
