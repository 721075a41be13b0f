package hedgerow_test

import (
	"context"
	"log"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"hedgerow"
)

// Chat is the state of an actor that asks a language model.
type Chat struct {
	// The id of the unfinished reply, or "".
	Running string   `json:"running"`
	Turns   []string `json:"turns"`
}

var Chats = hedgerow.Actor[Chat]{Prefix: "chats/"}

const (
	Ask  hedgerow.Action1[Chat, string] = "ask"
	Stop hedgerow.Action0[Chat]         = "stop"

	// Takes a question, and returns the answer.
	Reply hedgerow.Activity[Chat, string, string] = "reply"
)

var ChatHandlers = hedgerow.ActorHandlers[Chat]{
	Actor:   Chats,
	Methods: hedgerow.Methods[Chat]{Ask.Handle((*Chat).ask), Stop.Handle((*Chat).stop)},
	Activities: hedgerow.Activities[Chat]{
		Reply.Handle(askModel, hedgerow.ActivityPolicy{Attempts: 5, Timeout: time.Minute}).OnDone((*Chat).replied).OnFailed((*Chat).gaveUp),
	},
}

func (c *Chat) ask(_ context.Context, step *hedgerow.Step, question string) error {
	if c.Running != "" {
		return hedgerow.Reject("busy", "wait for the reply, or stop it")
	}
	c.Running = Reply.Start(step, question)
	return nil
}

// stop does not wait behind the reply, which holds no key.
func (c *Chat) stop(_ context.Context, step *hedgerow.Step) error {
	step.CancelActivity(c.Running)
	return nil
}

// askModel stands for a call of another system, which would get attempt.ID as its idempotency key.
func askModel(ctx context.Context, attempt hedgerow.ActivityAttempt, question string) (string, error) {
	if question == "" {
		return "", hedgerow.Reject("empty", "ask something") // no further attempt follows
	}
	return strings.ToUpper(question), ctx.Err()
}

func (c *Chat) replied(_ context.Context, _ *hedgerow.Step, answer string, ended hedgerow.EndedActivity[string]) error {
	c.Running, c.Turns = "", append(c.Turns, ended.Input, answer)
	return nil
}

func (c *Chat) gaveUp(_ context.Context, _ *hedgerow.Step, failure hedgerow.ActivityFailure, ended hedgerow.EndedActivity[string]) error {
	c.Running, c.Turns = "", append(c.Turns, ended.Input, "("+failure.Reason+")")
	return nil
}

// A worker runs the replies of chats. At SIGTERM the running ones get 20 seconds.
func ExampleActivity() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{Actors: hedgerow.Actors{ChatHandlers}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	<-ctx.Done()
}
