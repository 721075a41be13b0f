package hedgerow

// The guards that keep the methods of a pure actor from using their node.

import (
	"iter"

	pb "hedgerow/hedgerowv1"
)

const pureProblem = "a pure actor's method may see a state that is never stored: do this work in an activity or an alarm, or remove Pure"

// isMessage reports whether a step runs a method or OnMessage, and so neither an alarm nor the end of an activity.
func isMessage(input *pb.StepInput) bool { return !input.IsAlarm && input.ActivityEnd == nil }

// failPureStep returns nil unless c belongs to the Step.Node of a pure actor's method. It then fails that step, and
// returns its error. Such a client is empty, so each exported method must come here before it uses another field.
func (c *Client) failPureStep() *Error {
	if c == nil || c.pureStep == nil {
		return nil
	}
	step := c.pureStep
	step.record("Step.Node", func() { step.fail("Step.Node: %s", pureProblem) })
	return usageError("Step.Node: %s", pureProblem)
}

// onlyError returns a sequence whose only item is the error.
func onlyError[Item any](err error) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		var none Item
		yield(none, err)
	}
}
