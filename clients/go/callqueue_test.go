package hedgerow

import (
	"testing"
	"time"
)

func TestOnlyShortRequestsThatAreNotLateMakeCallsQueue(t *testing.T) {
	q := callQueue{lateAfter: lateAfter}
	now := time.Now()
	leavesAlone := func(what string, mayWait, want bool) takenSlot {
		t.Helper()
		taken, ok := q.takeSlotAlone(mayWait, now)
		if ok != want {
			t.Fatalf("%s leaves alone: %v, want %v", what, ok, want)
		}
		return taken
	}
	leavesAlone("an acquisition with a wait", true, true)
	leavesAlone("a second acquisition with a wait", true, false)
	first := leavesAlone("a call beside the wait", false, true)
	second := leavesAlone("a second call", false, true)
	leavesAlone("a third call", false, false)
	q.free(first)
	leavesAlone("a call after the end of the first", false, true)

	now = now.Add(lateAfter)
	leavesAlone("a call behind late requests", false, true)
	leavesAlone("a second call behind late requests", false, true)
	q.free(second)
	leavesAlone("a call after the end of a late request", false, false)
}
