// Actors of several tests.

package hedgerow_test

import (
	"context"
	"errors"
	"time"

	"hedgerow"
)

type timer struct {
	Fired time.Time
	// Whether the alarm fails.
	IsBroken bool
}

var timers = hedgerow.Actor[timer]{Prefix: "timers/"}

const (
	// Sets the alarm, and returns the step's time.
	startTimer   hedgerow.Method1[timer, time.Time, time.Time] = "start"
	pendingAlarm hedgerow.Method0[timer, time.Time]            = "pending"
)

var timerHandlers = hedgerow.ActorHandlers[timer]{
	Actor: timers,
	Methods: hedgerow.Methods[timer]{
		startTimer.Handle(func(_ *timer, _ context.Context, step *hedgerow.Step, at time.Time) (time.Time, error) {
			step.SetAlarmAt(at)
			return step.Time, nil
		}),
		pendingAlarm.Handle(func(_ *timer, _ context.Context, step *hedgerow.Step) (time.Time, error) { return step.AlarmTime, nil }),
	},
	OnAlarm: func(state *timer, _ context.Context, step *hedgerow.Step) error {
		if state.IsBroken {
			return errors.New("broken")
		}
		state.Fired = step.Time
		return nil
	},
}

// show has version 2. Version 1 has "revenue".
type show struct {
	Takings int `json:"takings"`
}

var shows = hedgerow.Actor[show]{Prefix: "shows/", Version: 2, Migrate: func(state map[string]any, _ int) (map[string]any, error) {
	state["takings"] = state["revenue"].(float64)
	delete(state, "revenue")
	return state, nil
}}

const sell hedgerow.Method1[show, int, int] = "sell"

var showHandlers = hedgerow.ActorHandlers[show]{Actor: shows, Methods: hedgerow.Methods[show]{sell.Handle((*show).sell)}}

func (s *show) sell(_ context.Context, _ *hedgerow.Step, price int) (int, error) {
	s.Takings += price
	return s.Takings, nil
}
