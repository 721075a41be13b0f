package hedgerow

// Go has no variadic type parameters, so each number of arguments has a type of its own.

import (
	"context"

	"hedgerow/internal/statejson"
)

// Method0 is like [Method1], with no argument.
type Method0[T, R any] string

// Call is like [Method1.Call].
func (m Method0[T, R]) Call(ctx context.Context, actor Callee[T]) (R, error) {
	return callMethod[R](ctx, actor, string(m))
}

// QueuedCall is like [Method1.QueuedCall].
func (m Method0[T, R]) QueuedCall(actor Actor[T], id string) (QueuedCall, error) {
	return newQueuedCall(actor, id, string(m))
}

// Handle makes f the implementation, for [ActorHandlers.Methods]. If f fails, the state is unchanged. See [Method1.Handle].
func (m Method0[T, R]) Handle(f func(*T, context.Context, *Step) (R, error)) MethodHandler[T] {
	return newMethodHandler(string(m), f == nil, func(state *T, ctx context.Context, step *Step, _ []statejson.Raw) (R, error) {
		return f(state, ctx, step)
	})
}

// Method1 names a method of the [Actor] with the state T. It has one argument of the type A, and a result of the type R.
// Method0 to Method4 differ in the number of arguments, and [Action0] to [Action4] have no result. Declare each as a
// constant, whose value is the name by which all languages call the method:
//
//	const Add hedgerow.Method1[Counter, int, int] = "add"
//
//	total, err := Add.Call(ctx, Counters.At(cluster, "7"), 5)
//
// Arguments and results convert to and from JSON like the state of a [KeyState], with these differences at any depth:
//
//   - Names ignore case, as in encoding/json.
//   - An argument is refused if it has a field that its struct lacks, unless that field is null or the struct has the
//     method IgnoreUnknownFields(), which is never called. It is also refused if it lacks a field that is not a pointer,
//     of the type any, "omitempty" or "omitzero". In a result, both are logged once.
//   - null is refused for a type that cannot be nil, and a JSON list is refused for a Go array of another length.
//   - A number that loses digits, as in a float32, is logged once.
//   - A type with its own UnmarshalJSON gets its JSON as it is.
//
// An argument or result that is a nil slice or map travels as an empty one. Inside a value it is null.
//
// To add a parameter while old and new code run side by side, make it a pointer, and the last parameter. It is nil in
// calls from old code. A process that serves the actor with old code refuses only the calls in which it is not nil.
type Method1[T, A, R any] string

// Call runs the method at most once, in the process that serves the actor (its owner), and returns the result after the
// new state is stored. Inside an actor's method, pass the context that the method got: the node then detects a deadlock
// of actors that call each other. The errors are those of [Client.SendToOwner], and:
//
//   - [ErrRejected] if the method returns [Reject].
//   - [ErrNoHandler] if the owner has no such method, and [ErrInvalidArgument] if it cannot take the arguments.
//   - [ErrHandlerFailed] if the method fails, and then nothing is stored.
//   - [ErrOutcomeUnknown] if the reply does not fit R, although the method's changes were stored.
func (m Method1[T, A, R]) Call(ctx context.Context, actor Callee[T], a A) (R, error) {
	return callMethod[R](ctx, actor, string(m), encodeArgument(a))
}

// QueuedCall encodes a call of the actor whose key is the prefix and id. It sends nothing, and needs no client. To
// queue the call, pass it to the SQL function that [QueueFunctionName] names, inside your own
// transaction. The call then runs only if that transaction commits:
//
//	call, err := Add.QueuedCall(Counters, "7", 5)
//	…
//	_, err = tx.ExecContext(ctx, "SELECT hedgerow.queue_counters($1, $2)", call.Key, call.Message)
//
// The error is [ErrInvalidArgument] for an empty id, or for an argument that JSON cannot hold.
func (m Method1[T, A, R]) QueuedCall(actor Actor[T], id string, a A) (QueuedCall, error) {
	return newQueuedCall(actor, id, string(m), encodeArgument(a))
}

// Handle returns the method's implementation, for [ActorHandlers.Methods]. f is usually a method of the state:
//
//	func (c *Counter) add(ctx context.Context, step *hedgerow.Step, amount int) (int, error)
//
//	Add.Handle((*Counter).add)
//
// f changes the state in place. If it returns an error or panics, or if JSON cannot hold its result, nothing changes.
func (m Method1[T, A, R]) Handle(f func(*T, context.Context, *Step, A) (R, error)) MethodHandler[T] {
	toA := statejson.ValueOf[A]()
	return newMethodHandler(string(m), f == nil, func(state *T, ctx context.Context, step *Step, args []statejson.Raw) (none R, _ error) {
		call := callDecoder{method: string(m), args: args, step: step}
		a := decodeArgument(&call, 0, toA)
		if call.err != nil {
			return none, call.err
		}
		return f(state, ctx, step, a)
	}, toA)
}

// Method2 is like [Method1], with two arguments.
//
//	const Bid hedgerow.Method2[Auction, string, int, int] = "bid"
type Method2[T, A, B, R any] string

// Call is like [Method1.Call].
func (m Method2[T, A, B, R]) Call(ctx context.Context, actor Callee[T], a A, b B) (R, error) {
	return callMethod[R](ctx, actor, string(m), encodeArgument(a), encodeArgument(b))
}

// QueuedCall is like [Method1.QueuedCall].
func (m Method2[T, A, B, R]) QueuedCall(actor Actor[T], id string, a A, b B) (QueuedCall, error) {
	return newQueuedCall(actor, id, string(m), encodeArgument(a), encodeArgument(b))
}

// Handle makes f the implementation, for [ActorHandlers.Methods]. If f fails, the state is unchanged. See [Method1.Handle].
func (m Method2[T, A, B, R]) Handle(f func(*T, context.Context, *Step, A, B) (R, error)) MethodHandler[T] {
	toA, toB := statejson.ValueOf[A](), statejson.ValueOf[B]()
	return newMethodHandler(string(m), f == nil, func(state *T, ctx context.Context, step *Step, args []statejson.Raw) (none R, _ error) {
		call := callDecoder{method: string(m), args: args, step: step}
		a, b := decodeArgument(&call, 0, toA), decodeArgument(&call, 1, toB)
		if call.err != nil {
			return none, call.err
		}
		return f(state, ctx, step, a, b)
	}, toA, toB)
}

// Method3 is like [Method1], with three arguments.
type Method3[T, A, B, C, R any] string

// Call is like [Method1.Call].
func (m Method3[T, A, B, C, R]) Call(ctx context.Context, actor Callee[T], a A, b B, c C) (R, error) {
	return callMethod[R](ctx, actor, string(m), encodeArgument(a), encodeArgument(b), encodeArgument(c))
}

// QueuedCall is like [Method1.QueuedCall].
func (m Method3[T, A, B, C, R]) QueuedCall(actor Actor[T], id string, a A, b B, c C) (QueuedCall, error) {
	return newQueuedCall(actor, id, string(m), encodeArgument(a), encodeArgument(b), encodeArgument(c))
}

// Handle makes f the implementation, for [ActorHandlers.Methods]. If f fails, the state is unchanged. See [Method1.Handle].
func (m Method3[T, A, B, C, R]) Handle(f func(*T, context.Context, *Step, A, B, C) (R, error)) MethodHandler[T] {
	toA, toB, toC := statejson.ValueOf[A](), statejson.ValueOf[B](), statejson.ValueOf[C]()
	return newMethodHandler(string(m), f == nil, func(state *T, ctx context.Context, step *Step, args []statejson.Raw) (none R, _ error) {
		call := callDecoder{method: string(m), args: args, step: step}
		a, b, c := decodeArgument(&call, 0, toA), decodeArgument(&call, 1, toB), decodeArgument(&call, 2, toC)
		if call.err != nil {
			return none, call.err
		}
		return f(state, ctx, step, a, b, c)
	}, toA, toB, toC)
}

// Method4 is like [Method1], with four arguments.
type Method4[T, A, B, C, D, R any] string

// Call is like [Method1.Call].
func (m Method4[T, A, B, C, D, R]) Call(ctx context.Context, actor Callee[T], a A, b B, c C, d D) (R, error) {
	return callMethod[R](ctx, actor, string(m), encodeArgument(a), encodeArgument(b), encodeArgument(c), encodeArgument(d))
}

// QueuedCall is like [Method1.QueuedCall].
func (m Method4[T, A, B, C, D, R]) QueuedCall(actor Actor[T], id string, a A, b B, c C, d D) (QueuedCall, error) {
	return newQueuedCall(actor, id, string(m), encodeArgument(a), encodeArgument(b), encodeArgument(c), encodeArgument(d))
}

// Handle makes f the implementation, for [ActorHandlers.Methods]. If f fails, the state is unchanged. See [Method1.Handle].
func (m Method4[T, A, B, C, D, R]) Handle(f func(*T, context.Context, *Step, A, B, C, D) (R, error)) MethodHandler[T] {
	toA, toB, toC, toD := statejson.ValueOf[A](), statejson.ValueOf[B](), statejson.ValueOf[C](), statejson.ValueOf[D]()
	return newMethodHandler(string(m), f == nil, func(state *T, ctx context.Context, step *Step, args []statejson.Raw) (none R, _ error) {
		call := callDecoder{method: string(m), args: args, step: step}
		a, b, c, d := decodeArgument(&call, 0, toA), decodeArgument(&call, 1, toB), decodeArgument(&call, 2, toC), decodeArgument(&call, 3, toD)
		if call.err != nil {
			return none, call.err
		}
		return f(state, ctx, step, a, b, c, d)
	}, toA, toB, toC, toD)
}
