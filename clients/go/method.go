package hedgerow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"hedgerow/internal/statejson"
)

// Codes of the rejections with which the process that serves an actor refuses a call before any method runs.
const (
	unknownMethodCode = "hedgerow.unknown_method"
	invalidCallCode   = "hedgerow.invalid_call"
)

// Callee is the target of a method's Call: an [ActorHandle], or a hedgerowtest.OfflineActor.
type Callee[T any] interface {
	Key() string
	State(ctx context.Context) (T, error)
	Send(ctx context.Context, call []byte) (reply []byte, err error)
}

// Methods has the implementations of an actor's methods. [Method1.Handle] and its siblings, such as [Action0.Handle],
// make them.
type Methods[T any] []MethodHandler[T]

// MethodHandler is the implementation of one method.
type MethodHandler[T any] struct {
	name string
	args int
	// Number of arguments that a call must have. Pointer parameters at the end are optional.
	requiredArgs int
	// Why the method cannot be served, such as "has a nil function", or nil. Attach reports it.
	problem error
	// Runs the method, and returns the JSON of its result. The number of arguments must equal the field args.
	run func(ctx context.Context, state *T, step *Step, args []statejson.Raw) (string, error)
}

// valueType is a statejson.Value of any type.
type valueType interface {
	Problem() error
	Type() reflect.Type
}

// newMethodHandler builds a method's handler. If JSON cannot hold the type of an argument or the result, or if the
// user's function is nil (isNil), it sets the handler's problem. invoke decodes the arguments, and calls that function.
func newMethodHandler[T, R any](name string, isNil bool, invoke func(*T, context.Context, *Step, []statejson.Raw) (R, error), args ...valueType) MethodHandler[T] {
	h, result := MethodHandler[T]{name: name, args: len(args)}, statejson.ValueOf[R]()
	for i, each := range args {
		if each.Type().Kind() != reflect.Pointer {
			h.requiredArgs = i + 1
		}
		if err := each.Problem(); err != nil && h.problem == nil {
			h.problem = fmt.Errorf("cannot take argument %d, which %v", i+1, err)
		}
	}
	if err := result.Problem(); err != nil {
		h.problem = fmt.Errorf("cannot return its result, which %v", err)
	}
	if isNil {
		h.problem = errors.New("has a nil function: give one to Handle")
	}
	h.run = func(ctx context.Context, state *T, step *Step, raw []statejson.Raw) (string, error) {
		value, err := invoke(state, ctx, step, raw)
		if err != nil {
			return "", err
		}
		reply, err := result.Encode(value)
		if err != nil {
			return "", fmt.Errorf("the result of %q %v", name, err)
		}
		return reply, nil
	}
	return h
}

// fitArguments adapts a call with too few or too many arguments. So a new release of a program can add a pointer as a
// method's last parameter, while old and new processes call each other. A missing pointer becomes nil, and a surplus
// null is dropped. A call with any other surplus argument is refused, since ignoring it could drop a condition that the
// caller relies on.
func (h MethodHandler[T]) fitArguments(args []statejson.Raw, step *Step) ([]statejson.Raw, error) {
	shared := min(len(args), h.args)
	if shared < h.requiredArgs || slices.ContainsFunc(args[shared:], func(each statejson.Raw) bool { return !each.IsNull() }) {
		return nil, Reject(invalidCallCode, fmt.Sprintf("the call of %q has the wrong number of arguments: give %d, not %d", h.name, h.args, len(args)))
	}
	warning := absentArgumentWarning
	if len(args) > h.args {
		warning = surplusArgumentWarning
	}
	step.warnings.warnOfCall(callPart{key: step.Key, method: h.name, argument: shared + 1}, statejson.Alteration{Warning: warning})
	for args = args[:shared]; len(args) < h.args; {
		args = append(args, statejson.Null())
	}
	return args, nil
}

// callDecoder converts the arguments of one call. err is the rejection for the first one that does not fit.
type callDecoder struct {
	method string
	args   []statejson.Raw
	step   *Step
	err    error
}

func decodeArgument[A any](d *callDecoder, i int, converter *statejson.Value[A]) A {
	value, alterations, err := converter.Decode(d.args[i], statejson.Argument)
	if err != nil && d.err == nil {
		fix := cmp.Or(err.Fix, fmt.Sprint("give a value of the type ", converter.Type()))
		d.err = Reject(invalidCallCode, fmt.Sprintf("argument %d of %q %s: %s", i+1, d.method, err.Problem, fix))
	}
	if len(alterations) > 0 {
		d.step.warnings.warnOfCall(callPart{key: d.step.Key, method: d.method, argument: i + 1}, alterations...)
	}
	return value
}

// argument is an argument that the caller has encoded: its JSON, or the error of the encoding.
type argument struct {
	text string
	err  error
}

func encodeArgument[A any](value A) argument {
	text, err := statejson.ValueOf[A]().Encode(value)
	return argument{text, err}
}

// noResult is the result type for the methods that return nothing, Action0 to Action4. Its JSON is null.
type noResult = *struct{}

// encodeCall returns the message of a call.
func encodeCall(method string, args []argument) ([]byte, error) {
	texts := make([]string, len(args))
	for i, each := range args {
		if texts[i] = each.text; each.err != nil {
			return nil, usageError("argument %d of %q %v", i+1, method, each.err)
		}
	}
	return statejson.EncodeCall(method, texts), nil
}

// callAction sends a call, and returns its reply.
func callAction[T any](ctx context.Context, actor Callee[T], method string, args ...argument) ([]byte, error) {
	if actor == nil {
		return nil, usageError("the actor of the call of %q is nil: give the result of Actor.At", method)
	}
	message, err := encodeCall(method, args)
	if err != nil {
		return nil, err
	}
	reply, err := actor.Send(ctx, message)
	return reply, callerError(err)
}

// callerError turns the rejections with unknownMethodCode and invalidCallCode into other errors, so a caller's
// ErrRejected always comes from the user's method.
func callerError(err error) error {
	if err != nil {
		switch refusal := asError(err).Rejection; refusal.Code {
		case unknownMethodCode:
			return newError(ErrNoHandler, nil, "%s", refusal.Text)
		case invalidCallCode:
			return usageError("%s", refusal.Text)
		}
	}
	return err
}

// callMethod sends a call, and converts its reply.
func callMethod[R, T any](ctx context.Context, actor Callee[T], method string, args ...argument) (result R, err error) {
	converter := statejson.ValueOf[R]()
	if err := converter.Problem(); err != nil {
		return result, usageError("the result of %q %v", method, err)
	}
	reply, err := callAction(ctx, actor, method, args...)
	if err != nil {
		return result, err
	}
	const problem = "the step of %q was stored, but the reply of %q %v: declare the result as the owner does"
	raw, err := statejson.ParseReply(reply)
	if err != nil {
		return result, newError(ErrOutcomeUnknown, nil, problem, actor.Key(), method, err)
	}
	result, alterations, misfit := converter.Decode(raw, statejson.Result)
	if misfit != nil {
		return result, newError(ErrOutcomeUnknown, nil, problem, actor.Key(), method, misfit.Problem)
	}
	if len(alterations) > 0 {
		callerWarnings(actor).warnOfCall(callPart{actor.Key(), method, 0, reflect.TypeFor[T]().String()}, alterations...)
	}
	return result, nil
}
