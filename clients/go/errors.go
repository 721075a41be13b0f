package hedgerow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Code is the kind of an [Error]. Test for one with errors.Is(err, hedgerow.ErrConflict).
type Code string

// The codes that this client's calls can have. docs/reference/errors.md gives the cause and the fix of each.
const (
	ErrInvalidArgument Code = "invalid_argument"
	ErrTooLarge        Code = "too_large"
	ErrNotFound        Code = "not_found"
	ErrConflict        Code = "conflict"
	ErrNoLeader        Code = "no_leader"
	ErrNotLeader       Code = "not_leader"
	ErrMoved           Code = "moved"
	ErrFenced          Code = "fenced"
	ErrUnavailable     Code = "unavailable"
	ErrTimeout         Code = "timeout"
	ErrCanceled        Code = "canceled"
	ErrOutcomeUnknown  Code = "outcome_unknown"
	ErrClaimLost       Code = "claim_lost"
	ErrAlreadyHeld     Code = "already_held"
	ErrTaken           Code = "taken"
	ErrExpired         Code = "expired"
	ErrNotSupported    Code = "not_supported"
	ErrNoHandler       Code = "no_handler"
	ErrHandlerFailed   Code = "handler_failed"
	ErrRejected        Code = "rejected"
	ErrOverloaded      Code = "overloaded"
	ErrStopped         Code = "stopped"
	ErrOtherCluster    Code = "other_cluster"
	ErrStoreFailed     Code = "store_failed"
	ErrUnauthenticated Code = "unauthenticated"
	ErrForbidden       Code = "forbidden"
	ErrInternal        Code = "internal"
	ErrWrongNode       Code = "wrong_node"
	ErrNotEnoughNodes  Code = "not_enough_nodes"
	ErrOtherLimit      Code = "other_limit"
	ErrNoSpace         Code = "no_space"
	ErrDataLost        Code = "data_lost"
	ErrOutOfReach      Code = "out_of_reach"

	// The wait of one request has ended. Callers see ErrTimeout instead.
	errNotAcquired Code = "not_acquired"
)

func (c Code) Error() string { return string(c) }

// errorReason tells errors with one code apart. The client branches on it, and never on a node's message.
type errorReason string

const reasonUnknownMethod errorReason = "unknown_method"

// Error is the type of all errors of this package. After the end of a call's context, it also matches that context's
// error.
type Error struct {
	Code Code
	// The problem and its fix.
	Message string
	// For ErrConflict: the key, and its newest version. The version is empty if the key is absent.
	// For ErrForbidden, Key is the name that the token's scope lacks. For [Actor.List], it is the first unreadable key.
	Key, Current string
	// Minimum time before a repeated call can succeed, if known.
	RetryDelay time.Duration
	// For ErrRejected: the code and text that the handler has given to [Reject].
	Rejection Rejection
	// For ErrDataLost and ErrOutOfReach: the affected records of the spill store.
	Lost RecordRange

	cause  error
	reason errorReason
	// The call whose context has ended at its deadline, if the message already says so.
	expiredCall string
	// For ErrConflict: a condition failed. Otherwise the write's id exists already.
	hasCurrent bool
	// Whether a node has sent the error.
	isFromNode bool
	// HTTP status of a response that no node has sent. Else 0.
	proxyStatus int
	// Whether a request has failed because this process was blocked.
	isBlock bool
	// Whether a stream has ended since it was silent.
	isSilence bool
	// Whether the failure is that of a feed, which has moved the client to the next address.
	hasMovedAddress bool
	// Whether a gateway that speaks Connect has not allowed the method.
	isDeniedByGateway bool
}

func (e *Error) Error() string { return fmt.Sprintf("hedgerow: %s (%s)", e.Message, e.Code) }

func (e *Error) Is(target error) bool { return target == e.Code }

func (e *Error) Unwrap() error { return e.cause }

// isOutcomeUnknown reports whether the failed call may have taken effect.
func (e *Error) isOutcomeUnknown() bool {
	return e.Code == ErrTimeout || e.Code == ErrOutcomeUnknown || e.Code == ErrStopped
}

// hadNoEffect reports whether the call had no effect, and may succeed later or at another node.
func (e *Error) hadNoEffect() bool {
	switch e.Code {
	case ErrNoLeader, ErrNotLeader, ErrMoved, ErrUnavailable, ErrOverloaded:
		return true
	}
	return false
}

// isTransient reports whether the call may succeed later, or at another node.
func (e *Error) isTransient() bool { return e.hadNoEffect() || e.isOutcomeUnknown() }

// isPermanentRefusal reports whether the cause of a refusal is permanent, so an earlier attempt cannot take effect
// either. Fencing tokens and versions are never reused. But a key may become absent again, the version "-" matches
// again, and a used id may be erased.
func (e *Error) isPermanentRefusal(conditions []*pb.KeyCondition) bool {
	if e.Code != ErrConflict {
		return e.Code == ErrFenced
	}
	failed := slices.IndexFunc(conditions, func(each *pb.KeyCondition) bool { return e.Key == each.Key })
	if failed < 0 || !e.hasCurrent {
		return false
	}
	version := conditions[failed].Version
	return version != "" && version != "-"
}

// needsCorrection reports whether the call fails until the program or the nodes are changed.
func (e *Error) needsCorrection() bool {
	switch e.Code {
	case ErrInvalidArgument, ErrTooLarge, ErrConflict, ErrUnauthenticated, ErrForbidden, ErrNotSupported, ErrNotFound:
		return true
	}
	return false
}

// needsOwnCalls reports whether a request for many claims or schedules has failed with an error that no outage explains. It
// may concern only one of them, the request's token, or its path at a proxy. So each must make its own call.
func (e *Error) needsOwnCalls() bool {
	return !e.isTransient() || e.isWebPage() || (e.proxyStatus != 0 && e.refusesSharing())
}

// isOutsideScope reports whether the token's scope lacks the call's name. An operator can add it at any time.
func (e *Error) isOutsideScope() bool { return e.Code == ErrForbidden && e.Key != "" }

func newError(code Code, cause error, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...), cause: cause}
}

func usageError(format string, args ...any) *Error {
	return newError(ErrInvalidArgument, nil, format, args...)
}

func encodingError() *Error {
	return usageError("a key, value or name is not UTF-8: encode binary data, for example as base64")
}

func closedError() *Error { return newError(ErrStopped, nil, "the client is closed") }

func nodeError(message string, detail *pb.ErrorDetail) *Error {
	failure := &Error{
		Code:       Code(detail.Code),
		Message:    message,
		Key:        detail.Key,
		Current:    detail.GetCurrent(),
		RetryDelay: time.Duration(detail.RetryDelayMs) * time.Millisecond,
		Rejection:  Rejection{Code: detail.Rejection.GetCode(), Text: detail.Rejection.GetText()},
		Lost:       RecordRange{From: int64(detail.Lost.GetFrom()), To: int64(detail.Lost.GetTo())},
		reason:     errorReason(detail.GetReason()),
		hasCurrent: detail.Current != nil,
		isFromNode: true,
	}
	if failure.reason == reasonUnknownMethod {
		failure.Code, failure.Message = ErrNotSupported, message+": update the node"
	}
	return failure
}

// contextError is the error of a call whose context has ended. last is its latest failure, or nil.
func contextError(ctx context.Context, what string, last *Error) *Error {
	cause := context.Cause(ctx)
	if errors.Is(cause, ErrStopped) {
		return closedError()
	}
	if ctx.Err() == context.Canceled {
		reason := cause.Error()
		if own := new(Error); errors.As(cause, &own) && own.Error() == reason {
			reason = own.Message // without a second prefix and code
		}
		return newError(ErrCanceled, errors.Join(ctx.Err(), cause), "%s: %s", what, reason)
	}
	if last == nil {
		return expiredCallError(what, ": allow more time")
	}
	if last.Code == errNotAcquired {
		return newError(ErrTimeout, context.DeadlineExceeded, "%s: not acquired before the deadline (%s): allow more time, or see `hedgerow locks`", what, last.Message)
	}
	if last.Code == ErrTimeout && last.expiredCall == what {
		return last
	}
	return expiredCallError(what, "; "+last.Message)
}

func expiredCallError(what, rest string) *Error {
	failure := newError(ErrTimeout, context.DeadlineExceeded, "%s: not done before the deadline%s", what, rest)
	failure.expiredCall = what
	return failure
}

// asError returns the *Error of a failure of this package.
func asError(err error) *Error {
	var own *Error
	if errors.As(err, &own) {
		return own
	}
	return newError(ErrInternal, err, "%v", err)
}
