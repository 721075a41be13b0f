//go:build rules

// The runner's words for a program that shuts down: see "Scripts of work" in test/client-rules/README.md.

package hedgerow_test

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"hedgerow"
)

// ruleProgram is the state that all work of one case shares.
type ruleProgram struct {
	connect func() *hedgerow.Client
	// The contexts of the calls of WhileLocked and Schedule. A signal ends both.
	tasks, schedules context.Context
	signal, endAll   context.CancelFunc
	flag             chan struct{}
	second           *hedgerow.Client
	// The calls of WhileLocked and Schedule that have not returned.
	blocked sync.WaitGroup
}

func newRuleProgram(ctx context.Context, connect func() *hedgerow.Client) *ruleProgram {
	p := &ruleProgram{connect: connect, flag: make(chan struct{})}
	p.tasks, p.signal = context.WithCancel(ctx)
	p.schedules, p.endAll = context.WithCancel(p.tasks)
	return p
}

func (p *ruleProgram) runWord(verb, argument string, client *hedgerow.Client) error {
	switch verb {
	case "flag":
		close(p.flag)
	case "awaitFlag":
		select {
		case <-p.flag:
		case <-p.tasks.Done():
			p.signal() // waits until the derived contexts have ended too, since the manual's programs have only one context
		}
	case "endAll":
		p.endAll()
	case "signal": // the main of the manual's programs
		p.signal()
		p.blocked.Wait()
		return client.Close()
	case "second":
		p.second = p.connect()
		go p.second.WhileLocked(context.Background(), "second", func(context.Context, hedgerow.Held) error {
			time.Sleep(milliseconds(must(strconv.Atoi(argument))).duration())
			return nil
		})
	case "closeSecond":
		return p.second.Close()
	default:
		return fmt.Errorf("there is no word %s", verb)
	}
	return nil
}
