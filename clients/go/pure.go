package hedgerow

// The guards that keep the methods of a pure actor from using their node.

import (
	"fmt"
	"runtime"
	"strings"

	pb "hedgerow/hedgerowv1"
)

const pureProblem = "a pure actor's method may see a state that is never stored: do this work in an activity or an alarm, or remove Pure"

// isMessage reports whether a step runs a method or OnMessage, and so neither an alarm nor the end of an activity.
func isMessage(input *pb.StepInput) bool { return !input.IsAlarm && input.ActivityEnd == nil }

// failPureStep returns nil unless n is the Step.Node of a pure actor's method. It then fails that step, and returns its
// error. The parameter what names the use of the node.
func (n *AttachedNode) failPureStep(what string) *Error {
	step := n.pureStep
	if step == nil {
		return nil
	}
	step.record(what, func() { step.fail("%s: %s", what, pureProblem) })
	return usageError("%s: %s", what, pureProblem)
}

// explainPurePanic adds the fix to the error of a pure actor's method that has dereferenced nil. Its Step.Node has no
// Client, so the methods of that type panic in this way.
func explainPurePanic(value any, err error) error {
	if fault, isFault := value.(runtime.Error); isFault && strings.Contains(fault.Error(), "nil pointer dereference") {
		return fmt.Errorf("%w; if the method has used Step.Node, %s", err, pureProblem)
	}
	return err
}
