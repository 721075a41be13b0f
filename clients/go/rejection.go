package hedgerow

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum characters of a rejection's code, which goes into headers and log lines unchanged.
	maxRejectionCode = 64
	// Maximum characters of a rejection's text, as of a handler's error.
	maxRejectionText = 500
)

// Rejection is a handler's refusal of a message. The sender finds it in [Error.Rejection].
type Rejection struct {
	// The handler's own code, such as "not_your_turn".
	Code string
	// The handler's text for people. May be empty.
	Text string
}

// Reject returns the error with which OnKey, OnSend or [KeyState.OnMessage] refuses a message. The handler may wrap it,
// or join it with other errors, which the sender does not get: the first of those for each code is logged.
// The sender gets [ErrRejected], with the code and the text in [Error.Rejection]. No log or alert counts a failure.
// A queued call has no such sender, so its rejection is logged as a warning.
//
// The code has 1 to 64 letters, digits, "_", "-" and ".". For another one the result is [ErrInvalidArgument], so the
// handler fails. The text is cut to 500 characters.
//
// An [Activity] that returns a rejection gets no further attempt. A rejection is an ordinary failure in OnBroadcast, OnDone,
// OnFailed and the handler of an alarm or a stream. So is an ErrRejected that a handler has received from another key: call
// Reject to pass it on.
func Reject(code, text string) error {
	if code == "" || len(code) > maxRejectionCode || strings.ContainsFunc(code, isInvalidInCode) {
		return usageError(`the code of a rejection is invalid: give 1 to %d letters, digits, "_", "-" and ".", such as "not_your_turn"`, maxRejectionCode)
	}
	rejection, message := Rejection{code, fmt.Sprintf("%.*s", maxRejectionText, strings.ToValidUTF8(text, "\ufffd"))}, code
	if text != "" {
		message += ": " + rejection.Text
	}
	return ownRejection{&Error{Code: ErrRejected, Message: message, Rejection: rejection}}
}

func isInvalidInCode(c rune) bool {
	return !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '_' || c == '-' || c == '.')
}

// ownRejection is the result of Reject. It wraps the sender's error, so a test that calls a handler can check for that.
type ownRejection struct{ forSender *Error }

func (r ownRejection) Error() string { return r.forSender.Message }

func (r ownRejection) Unwrap() error { return r.forSender }

const joinedErrorWarning = "a handler has joined a rejection with another error, which its sender does not get: return only that error if the handler has failed"

// warnOfJoinedError takes a handler's error that counts as a rejection with this code. A failed cleanup must not vanish.
func warnOfJoinedError(logger *slog.Logger, key, code string, err error) {
	if hasOtherError(err) && warnedInProcess.isFirst(warningTopic{warning: joinedErrorWarning}, code) {
		logger.Warn(joinedErrorWarning, "key", key, "error", err)
	}
}

// warnOfRejectedQueuedCall skips Hedgerow's own codes, as for an unknown method, since they do not end the call.
func warnOfRejectedQueuedCall(logger *slog.Logger, delivery *pb.Delivery, rejection *pb.Rejection) {
	if delivery.Step.GetIsQueued() && !strings.HasPrefix(rejection.Code, "hedgerow.") {
		logger.Warn("a queued call was rejected, and its sender does not learn of it", "key", delivery.Key, "code", rejection.Code, "text", rejection.Text)
	}
}

// hasOtherError reports whether some branch of an error does not end in a rejection.
func hasOtherError(err error) bool {
	switch err := err.(type) {
	case ownRejection:
		return false
	case interface{ Unwrap() error }:
		return hasOtherError(err.Unwrap())
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(err.Unwrap(), hasOtherError)
	}
	return true
}

// rejectionResult returns nil, unless a handler's error rejects a message whose sender can be refused.
func rejectionResult(delivery *pb.Delivery, err error) *pb.DeliveryResult {
	var own ownRejection
	isPlainFailure := delivery.Kind == pb.DeliveryKind_DELIVERY_KIND_BROADCAST || isStream(delivery) ||
		delivery.Step.GetIsAlarm() || delivery.Step.GetActivityEnd() != nil
	if isPlainFailure || !errors.As(err, &own) {
		return nil
	}
	rejection := own.forSender.Rejection
	return &pb.DeliveryResult{
		Number: delivery.Number, Result: &pb.DeliveryResult_Failure{Failure: own.Error()},
		Rejection: &pb.Rejection{Code: rejection.Code, Text: rejection.Text},
	}
}
