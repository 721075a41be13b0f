package hedgerow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	pb "hedgerow/hedgerowv1"
	"hedgerow/internal/statejson"
)

// The limits and defaults of src/portable/actors/activity-limits.ts.
const (
	maxActivityBytes               = 64 << 10
	maxActorActivities             = 1000
	maxStepInputBytes              = 2 << 20
	maxActivityNames               = 64
	defaultActivityTimeout         = 10 * time.Minute
	maxActivityTimeout             = 24 * time.Hour
	defaultMaxConcurrentActivities = 100
	maxConcurrentActivities        = 100_000
	defaultActivityGrace           = 20 * time.Second
	maxActivityGrace               = 24 * time.Hour
	maxActivityOffers              = 4096
)

// declaredActivity is the part of a validated activity that runs its attempts, and so needs no state.
type declaredActivity struct {
	// The name and retries that AcquireActivities offers.
	retries *pb.NamedAlarmHandler
	// The name and steps that Attach declares.
	steps         *pb.ActivityHandler
	timeout       time.Duration
	maxConcurrent int
	// Decodes the input, calls the user's function, and returns the JSON of its result.
	run func(ctx context.Context, attempt ActivityAttempt, input string, warnings fieldWarnings) (string, error)
}

// activityHandler is a validated ActivityHandler without the types of its input and result.
type activityHandler[T any] struct {
	declaredActivity
	// Calls OnDone or OnFailed. The handler must have the one that the outcome needs.
	end func(*T, context.Context, *Step, *pb.ActivityEnd) error
}

// activityTable has the validated Activities of one actor.
type activityTable[T any] struct {
	handlers map[string]*activityHandler[T]
	declared []*declaredActivity
}

// newActivityTable validates the Activities. The parameter what is their name in errors, such as "Actors[0].Activities".
func newActivityTable[T any](what string, activities Activities[T]) (table activityTable[T], _ *Error) {
	if len(activities) > maxActivityNames {
		return table, usageError("%s has %d names: give at most %d", what, len(activities), maxActivityNames)
	}
	table.handlers = map[string]*activityHandler[T]{}
	for i, activity := range activities {
		if activity == nil {
			return table, usageError("%s[%d] is nil: give the result of Handle", what, i)
		}
		name := activity.activityName()
		if !alarmNamePattern.MatchString(name) {
			return table, usageError("%s has the invalid name %.80q: %s", what, name, alarmNameFix)
		}
		if table.handlers[name] != nil {
			return table, usageError("%s has the name %q twice: drop one", what, name)
		}
		handler, err := activity.prepare()
		if err != nil {
			return table, usageError("%s: the activity %q %v", what, name, err)
		}
		table.handlers[name], table.declared = handler, append(table.declared, &handler.declaredActivity)
	}
	return table, nil
}

// findActivity returns nil for a name that is not declared.
func findActivity(declared []*declaredActivity, name string) *declaredActivity {
	for _, each := range declared {
		if each.steps.Name == name {
			return each
		}
	}
	return nil
}

func (h ActivityHandler[T, I, R]) activityName() string { return h.name }

func (h ActivityHandler[T, I, R]) prepare() (*activityHandler[T], error) {
	switch input, result := statejson.ValueOf[I]().Problem(), statejson.ValueOf[R]().Problem(); {
	case h.run == nil:
		return nil, errors.New("has a nil function: give one to Handle")
	case len(h.policies) > 1:
		return nil, fmt.Errorf("has %d policies: give one to Handle", len(h.policies))
	case input != nil:
		return nil, fmt.Errorf("cannot take its input, which %v", input)
	case result != nil:
		return nil, fmt.Errorf("cannot return its result, which %v", result)
	}
	var policy ActivityPolicy
	if len(h.policies) == 1 {
		policy = h.policies[0]
	}
	if err := policy.check(); err != nil {
		return nil, fmt.Errorf("has %v", err)
	}
	declared := declaredActivity{
		retries:       policy.retries().declaration(h.name),
		steps:         &pb.ActivityHandler{Name: h.name, HasDone: h.done != nil, HasFailed: h.failed != nil},
		timeout:       cmp.Or(policy.Timeout, defaultActivityTimeout),
		maxConcurrent: cmp.Or(policy.MaxConcurrent, defaultMaxConcurrentActivities),
		run:           h.runAttempt,
	}
	return &activityHandler[T]{declared, h.end}, nil
}

func (p ActivityPolicy) retries() AlarmPolicy {
	return AlarmPolicy{Attempts: p.Attempts, FirstPause: p.FirstPause, LongestPause: p.LongestPause, Timeout: p.Timeout}
}

// check is like [AlarmPolicy.check].
func (p ActivityPolicy) check() error {
	switch {
	case p.Timeout < 0 || p.Timeout > maxActivityTimeout:
		return fmt.Errorf("a Timeout of %v: give a positive time of at most a day", p.Timeout)
	case p.MaxConcurrent < 0 || p.MaxConcurrent > maxConcurrentActivities:
		return fmt.Errorf("a MaxConcurrent of %d: give 1 to %d", p.MaxConcurrent, maxConcurrentActivities)
	}
	return p.retries().check()
}

func (h ActivityHandler[T, I, R]) runAttempt(ctx context.Context, attempt ActivityAttempt, text string, warnings fieldWarnings) (string, error) {
	input, err := activityValue{"input", h.name, attempt.Key, warnings}.decode[I](text, statejson.Argument)
	if err != nil {
		return "", err
	}
	result, err := h.run(ctx, attempt, input)
	if err != nil {
		return "", err
	}
	text, err = statejson.ValueOf[R]().Encode(result)
	if err != nil {
		return "", fmt.Errorf("the result of the activity %q %v", h.name, err)
	}
	if err := checkActivitySize(text); err != nil {
		return "", Reject(resultTooLarge, fmt.Sprintf("the result of the activity %q %v", h.name, err))
	}
	return text, nil
}

func (h ActivityHandler[T, I, R]) end(state *T, ctx context.Context, step *Step, end *pb.ActivityEnd) error {
	// The attempts are over, so a field that the type lacks only gets a warning, as in a call's result.
	input, err := activityValue{"input", h.name, step.Key, step.warnings}.decode[I](end.Input, statejson.Result)
	if err != nil {
		return err
	}
	ended := EndedActivity[I]{ID: end.Id, Name: h.name, Input: input}
	if failure := end.GetFailure(); failure != nil {
		return h.failed(state, ctx, step, ActivityFailure{
			Reason: failure.Reason, Message: failure.Message, Code: failure.Code, HasBegun: failure.HasBegun, Attempts: int(failure.Attempts),
		}, ended)
	}
	result, err := activityValue{"result", h.name, step.Key, step.warnings}.decode[R](end.GetResult(), statejson.Result)
	if err != nil {
		return err
	}
	return h.done(state, ctx, step, result, ended)
}

// activityValue names the input or the result of an activity, for errors and warnings.
type activityValue struct {
	part, activity, key string
	warnings            fieldWarnings
}

func (v activityValue) decode[V any](text string, role statejson.Role) (value V, _ error) {
	raw, err := statejson.ParseReply([]byte(text))
	if err != nil {
		return value, fmt.Errorf("the %s of the activity %q %v", v.part, v.activity, err)
	}
	value, alterations, misfit := statejson.ValueOf[V]().Decode(raw, role)
	if misfit != nil {
		fix := cmp.Or(misfit.Fix, "declare a type that takes it")
		return value, fmt.Errorf("the %s of the activity %q %s: %s", v.part, v.activity, misfit.Problem, fix)
	}
	for _, each := range alterations {
		if v.warnings.warned.isFirst(warningTopic{each.Warning, v.activity + "\n" + v.part}, each.Path) {
			v.warnings.logger.Warn(each.Warning, "key", v.key, "activity", v.activity, "value", v.part, "field", each.Path)
		}
	}
	return value, nil
}

// resultTooLarge is the code of the rejection that replaces a result which cannot be stored. A retry would only repeat the work.
const resultTooLarge = "hedgerow.result_too_large"

// checkActivitySize fails for an input or result above maxActivityBytes. The error's text is meant to follow its name.
func checkActivitySize(text string) error {
	if len(text) <= maxActivityBytes {
		return nil
	}
	return fmt.Errorf("is %d bytes, the limit is %d: store the data elsewhere, and pass its key", len(text), maxActivityBytes)
}
