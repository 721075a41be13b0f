package main

import (
	"context"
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

type Row struct {
	Status   string `json:"status"`
	Revision int64  `json:"revision"`
}

// none is the input or result of an activity that has none.
type none = struct{}

type Subscription struct {
	Status          string `json:"status"`
	Revision        int64  `json:"revision"`
	PaidMonths      int    `json:"paid_months"`
	Declines        int    `json:"declines"`
	IsCharging      bool   `json:"is_charging"`
	IsSaving        bool   `json:"is_saving"`
	UnsavedInvoices int    `json:"unsaved_invoices"`
}

// Without this rejection, a call with a mistyped id would store a new actor.
var errNotStarted = hedgerow.Reject("not_started", "")

var Subscriptions = hedgerow.Actor[Subscription]{Prefix: "subscriptions/", Initial: Subscription{Status: "new"}}

const (
	Start      hedgerow.Action0[Subscription] = "start"
	Close      hedgerow.Action0[Subscription] = "close"
	RefreshRow hedgerow.Action0[Subscription] = "refresh_row"

	Renew   hedgerow.Alarm[Subscription] = "renew"
	Suspend hedgerow.Alarm[Subscription] = "suspend"
	Collect hedgerow.Alarm[Subscription] = "collect"
	Remove  hedgerow.Alarm[Subscription] = "remove"

	Charge      hedgerow.Activity[Subscription, none, none]    = "charge"
	SaveInvoice hedgerow.Activity[Subscription, Invoice, none] = "save_invoice"
	SaveRow     hedgerow.Activity[Subscription, Row, none]     = "save_row"
	DeleteRow   hedgerow.Activity[Subscription, none, none]    = "delete_row"
)

// Each attempt that writes a table has a connection.
var fewConnections = hedgerow.ActivityPolicy{MaxConcurrent: 8}

var Handlers = hedgerow.ActorHandlers[Subscription]{
	Actor: Subscriptions,
	Methods: hedgerow.Methods[Subscription]{
		Start.Handle((*Subscription).start),
		Close.Handle((*Subscription).close),
		RefreshRow.Handle((*Subscription).refreshRow),
	},
	Alarms: hedgerow.Alarms[Subscription]{
		Renew.Handle((*Subscription).renew),
		Suspend.Handle((*Subscription).suspend),
		Collect.Handle((*Subscription).collect),
		Remove.Handle((*Subscription).remove),
	},
	Activities: hedgerow.Activities[Subscription]{
		Charge.Handle(charge, hedgerow.ActivityPolicy{LongestPause: time.Hour}).
			OnDone((*Subscription).paid).OnFailed((*Subscription).declined),
		SaveInvoice.Handle(saveInvoice, fewConnections).OnDone((*Subscription).invoiceSaved),
		SaveRow.Handle(saveRow, fewConnections).OnDone((*Subscription).rowSaved),
		DeleteRow.Handle(deleteRow, fewConnections).OnDone((*Subscription).rowDeleted),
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
	Collect.Cancel(step)
	Suspend.Cancel(step)
	if s.IsCharging { // the card may be charged already, so the result must be recorded first
		s.setStatus(step, "closing")
		return nil
	}
	s.setStatus(step, "closed")
	Remove.Set(step, month) // long after the last write of the row
	return nil
}

// An operator calls refreshRow after a revert of the state, which may wait for an activity that has ended.
func (s *Subscription) refreshRow(_ context.Context, step *hedgerow.Step) error {
	if s.Status == "new" {
		return errNotStarted
	}
	s.IsSaving = false
	s.setStatus(step, s.Status)
	return nil
}

func (s *Subscription) renew(_ context.Context, step *hedgerow.Step) error {
	Collect.Set(step, 0)
	Suspend.Set(step, 7*day)
	return nil
}

func (s *Subscription) suspend(_ context.Context, step *hedgerow.Step) error {
	s.setStatus(step, "suspended") // until a charge succeeds
	return nil
}

func (s *Subscription) collect(_ context.Context, step *hedgerow.Step) error {
	s.IsCharging = true
	Charge.Start(step, none{})
	return nil
}

func charge(ctx context.Context, attempt hedgerow.ActivityAttempt, _ none) (none, error) {
	isPaid, err := chargeCard(ctx, attempt.ID)
	if err == nil && !isPaid {
		err = hedgerow.Reject("declined", "")
	}
	return none{}, err
}

func (s *Subscription) paid(ctx context.Context, step *hedgerow.Step, _ none, _ hedgerow.EndedActivity[none]) error {
	s.IsCharging = false
	s.PaidMonths++
	s.UnsavedInvoices++
	SaveInvoice.Start(step, Invoice{Number: s.PaidMonths, Cents: monthlyCents})
	if s.Status == "closing" {
		return s.close(ctx, step)
	}
	s.setStatus(step, "active")
	Suspend.Cancel(step)
	Renew.Set(step, month)
	return nil
}

func (s *Subscription) declined(
	ctx context.Context, step *hedgerow.Step, _ hedgerow.ActivityFailure, _ hedgerow.EndedActivity[none],
) error {
	s.IsCharging = false
	s.Declines++
	if s.Status == "closing" {
		return s.close(ctx, step)
	}
	Collect.Set(step, day)
	return nil
}

func saveInvoice(ctx context.Context, attempt hedgerow.ActivityAttempt, invoice Invoice) (none, error) {
	customer := strings.TrimPrefix(attempt.Key, Subscriptions.Prefix)
	return none{}, execSQL(ctx, saveInvoiceSQL, customer, invoice.Number, invoice.Cents)
}

func (s *Subscription) invoiceSaved(context.Context, *hedgerow.Step, none, hedgerow.EndedActivity[Invoice]) error {
	s.UnsavedInvoices--
	return nil
}

func (s *Subscription) setStatus(step *hedgerow.Step, status string) {
	s.Status = status
	s.Revision = max(s.Revision+1, step.Time.UnixMilli()) // also rises after a revert
	if !s.IsSaving {
		s.IsSaving = true
		SaveRow.Start(step, Row{s.Status, s.Revision})
	}
}

func saveRow(ctx context.Context, attempt hedgerow.ActivityAttempt, row Row) (none, error) {
	return none{}, execSQL(ctx, saveRowSQL, attempt.Key, row.Status, row.Revision)
}

func (s *Subscription) rowSaved(_ context.Context, step *hedgerow.Step, _ none, ended hedgerow.EndedActivity[Row]) error {
	s.IsSaving = ended.Input.Revision != s.Revision
	if s.IsSaving { // the state has changed meanwhile
		SaveRow.Start(step, Row{s.Status, s.Revision})
	}
	return nil
}

func (s *Subscription) remove(_ context.Context, step *hedgerow.Step) error {
	if s.IsSaving || s.UnsavedInvoices > 0 { // the deletion would cancel those activities
		Remove.Set(step, day)
	} else {
		DeleteRow.Start(step, none{})
	}
	return nil
}

func deleteRow(ctx context.Context, attempt hedgerow.ActivityAttempt, _ none) (none, error) {
	return none{}, execSQL(ctx, "DELETE FROM subscriptions WHERE key = $1", attempt.Key)
}

func (s *Subscription) rowDeleted(_ context.Context, step *hedgerow.Step, _ none, _ hedgerow.EndedActivity[none]) error {
	step.Delete()
	return nil
}
