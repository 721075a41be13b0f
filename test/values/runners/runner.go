// Go's runner of the table of values. README.md describes its commands. programs.ts writes the file with the types
// Written and Read, which adds the cases.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"reflect"
	"strings"
	"sync"
	"time"

	"hedgerow"
)

type Box[T any] struct {
	Value T `json:"value"`
}

type Calls struct{}

var (
	served  = hedgerow.ActorHandlers[Calls]{Actor: hedgerow.Actor[Calls]{Prefix: "calls/"}}
	written = hedgerow.ActorHandlers[Written]{Actor: hedgerow.Actor[Written]{Prefix: "written/"}}
	read    = hedgerow.ActorHandlers[Read]{Actor: hedgerow.Actor[Read]{Prefix: "read/"}}
	// By the way and the case's number. Each returns a verdict.
	calls = map[string]func(context.Context, hedgerow.Callee[Calls]) (string, error){}
)

// verdictOn takes nil if no value is right.
func verdictOn[T any](got T, expected func() T) string {
	if expected != nil && reflect.DeepEqual(normalized(got), normalized(expected())) {
		return "same"
	}
	return fmt.Sprintf("%+#v", got)
}

// normalized leaves a time its instant and its offset.
func normalized(value any) any {
	if at, isTime := value.(time.Time); isTime {
		return at.Format(time.RFC3339Nano)
	}
	return value
}

func addSender[T any](number string, value func() T, field func(*Written) **Box[T]) {
	give := func(*Calls, context.Context, *hedgerow.Step) (T, error) { return value(), nil }
	served.Methods = append(served.Methods, hedgerow.Method0[Calls, T]("give"+number).Handle(give))
	calls["argument "+number] = func(ctx context.Context, owner hedgerow.Callee[Calls]) (string, error) {
		return hedgerow.Method1[Calls, T, string]("take"+number).Call(ctx, owner, value())
	}
	write := func(state *Written, _ context.Context, _ *hedgerow.Step) error {
		*field(state) = &Box[T]{value()}
		return nil
	}
	check := func(state *Written, _ context.Context, _ *hedgerow.Step) (string, error) {
		return verdictOn((*field(state)).Value, value), nil
	}
	written.Methods = append(written.Methods,
		hedgerow.Action0[Written]("write"+number).Handle(write),
		hedgerow.Method0[Written, string]("check"+number).Handle(check))
}

func addReceiver[T any](number string, arrives func() T, field func(*Read) *Box[T]) {
	take := func(_ *Calls, _ context.Context, _ *hedgerow.Step, got T) (string, error) {
		return verdictOn(got, arrives), nil
	}
	served.Methods = append(served.Methods, hedgerow.Method1[Calls, T, string]("take"+number).Handle(take))
	calls["result "+number] = func(ctx context.Context, owner hedgerow.Callee[Calls]) (string, error) {
		got, err := hedgerow.Method0[Calls, T]("give"+number).Call(ctx, owner)
		return verdictOn(got, arrives), err
	}
	check := func(state *Read, _ context.Context, _ *hedgerow.Step, replaces bool) (string, error) {
		verdict := verdictOn(field(state).Value, arrives)
		if replaces {
			field(state).Value = arrives()
		}
		state.Steps++
		return verdict, nil
	}
	read.Methods = append(read.Methods, hedgerow.Method1[Read, bool, string]("check"+number).Handle(check))
}

// warningCollector gets one line of the log with each Write.
type warningCollector struct {
	mutex sync.Mutex
	lines []string
}

func (c *warningCollector) Write(line []byte) (int, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if strings.Contains(string(line), "level=WARN") {
		c.lines = append(c.lines, string(line))
	}
	return len(line), nil
}

func (c *warningCollector) take() []string {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	lines := append([]string{}, c.lines...)
	c.lines = nil
	return lines
}

var clients = map[string]*hedgerow.Client{}

func call(ctx context.Context, way, number, owner string) map[string]string {
	if clients[owner] == nil {
		client, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{owner}, Timeout: time.Minute})
		if err != nil {
			log.Fatal(err)
		}
		clients[owner] = client
	}
	verdict, err := calls[way+" "+number](ctx, served.Actor.At(clients[owner], "1"))
	if failure := (*hedgerow.Error)(nil); errors.As(err, &failure) {
		return map[string]string{"code": string(failure.Code), "message": err.Error()}
	} else if err != nil {
		log.Fatal(err)
	}
	return map[string]string{"verdict": verdict}
}

func main() {
	ctx, warnings := context.Background(), &warningCollector{}
	slog.SetDefault(slog.New(slog.NewTextHandler(warnings, nil)))
	log.SetOutput(os.Stderr)
	addCases()
	node, err := hedgerow.Attach(ctx, os.Args[1], hedgerow.AttachConfig{Actors: hedgerow.Actors{served, written, read}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var response any
		if words := strings.Fields(lines.Text()); words[0] == "warnings" {
			response = warnings.take()
		} else {
			response = call(ctx, words[0], words[1], words[2])
		}
		if err := json.NewEncoder(os.Stdout).Encode(response); err != nil {
			log.Fatal(err)
		}
	}
}
