//go:build rules

// The runner's spill stores and streams: see transfer-call.ts, and "Batches" in README.md, both in test/client-rules.

package hedgerow_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"log"
	"strconv"
	"strings"
	"time"

	"hedgerow"
)

// transferOptions has the fields of all these calls. Each call uses only its own.
type transferOptions struct {
	Script     string
	ExpiryMs   milliseconds
	Start      int64
	PausesMs   []milliseconds
	Takes      int
	Metadata   map[string]string
	OnlySendTo []string
	SkipSelf   bool
}

type transfers struct {
	session *ruleSession
	store   *hedgerow.SpillStore
	writer  *hedgerow.SpillWriter
}

var errOnPurpose = &hedgerow.Error{Code: hedgerow.ErrCanceled, Message: "failing on purpose"}

func (t *transfers) call(ctx context.Context, c ruleCall, take func(string)) (any, error) {
	client := t.session.client
	switch c.Call {
	case "spill":
		if c.ExpiryMs == 0 {
			return t.keep(client.Spill(ctx, c.Name))
		}
		return t.keep(client.Spill(ctx, c.Name, hedgerow.Expiry(c.ExpiryMs.duration())))
	case "findSpill":
		return t.keep(client.FindSpill(ctx, c.Name))
	case "writer":
		t.writer = t.store.Writer(t.session.ctx)
	case "append":
		return nil, t.run(ctx, c.Script, t.writer.Append, nil)
	case "flush":
		return nil, t.writer.Flush()
	case "closeWriter":
		return nil, t.writer.Close()
	case "closeStore":
		return nil, t.store.Close()
	case "stats":
		stats, err := t.store.Stats(ctx)
		return stats.Records, err
	case "records":
		return nil, readElements(t.store.Records(ctx, hedgerow.StartAt(c.Start)), c, take)
	case "broadcastReplies":
		replies, err := client.Broadcast(ctx, []byte("hello"))
		for _, reply := range replies {
			take(textOfElement(reply))
		}
		return nil, err
	case "broadcastStream":
		return nil, readElements(client.BroadcastStream(ctx, []byte("hello")), c, take)
	case "streamToLeader":
		return nil, runStream(ctx, t, client.StreamToLeader, c, take)
	case "streamBroadcast":
		return nil, runStream(ctx, t, client.StreamBroadcast, c, take)
	default:
		log.Fatalf("there is no call %s", c.Call)
	}
	return nil, nil
}

func (t *transfers) keep(store *hedgerow.SpillStore, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	t.store = store
	return store.Handle(), nil
}

// runStream closes the stream after an error of its own messages, as the other clients do by themselves.
func runStream[R any](
	ctx context.Context, t *transfers,
	open func(context.Context, ...hedgerow.StreamOption) (*hedgerow.Stream[R], error), c ruleCall, take func(string),
) error {
	options := []hedgerow.StreamOption{hedgerow.Metadata(c.Metadata)}
	if c.OnlySendTo != nil {
		options = append(options, hedgerow.OnlySendTo(c.OnlySendTo...))
	}
	if c.SkipSelf {
		options = append(options, hedgerow.SkipSelf())
	}
	stream, err := open(ctx, options...)
	if err != nil {
		return err
	}
	defer stream.Close()
	ownError := make(chan error, 1)
	go func() {
		if err := t.run(ctx, c.Script, stream.Send, nil); err == nil {
			stream.CloseSend()
		} else if err == errOnPurpose || strings.Contains(err.Error(), "--max-message") {
			ownError <- err
			stream.Close()
		}
	}()
	err = readElements(stream.Replies(), c, take)
	if len(ownError) > 0 {
		return <-ownError
	}
	return err
}

func readElements[Element any](elements iter.Seq2[Element, error], c ruleCall, take func(string)) error {
	count := 0
	pause := func() {
		if count < len(c.PausesMs) {
			time.Sleep(c.PausesMs[count].duration())
		}
	}
	pause()
	for element, err := range elements {
		if err != nil {
			return err
		}
		take(textOfElement(element))
		if count++; count == c.Takes {
			break
		}
		pause()
	}
	return nil
}

func (t *transfers) handle(ctx context.Context, stream *hedgerow.IncomingStream) error {
	return t.run(ctx, stream.Metadata["script"], stream.Send, stream)
}

// run follows a script. stream is nil outside of a handler.
func (t *transfers) run(ctx context.Context, script string, send func([]byte) error, stream *hedgerow.IncomingStream) (err error) {
	for _, word := range strings.Fields(script) {
		text, digits, _ := strings.Cut(word, ":")
		number := must(strconv.Atoi(cmp.Or(digits, "0")))
		switch text {
		case "sleep":
			select {
			case <-time.After(milliseconds(number).duration()):
			case <-t.session.ctx.Done():
			}
		case "mark":
			t.session.notice("mark")
		case "fail":
			err = errOnPurpose
		case "read":
			t.session.notice("read: " + wordsOfMessages(stream))
		case "show":
			err = send([]byte(stream.ID + "," + stream.From))
		case "put":
			err = errOf(stream.Node.Put(ctx, "k", "v", hedgerow.Fence(stream.Held)))
		case "wait":
			<-ctx.Done()
			t.session.notice("canceled")
		default:
			err = send(append([]byte(text), bytes.Repeat([]byte(" "), max(0, number-len(text)))...))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func wordsOfMessages(stream *hedgerow.IncomingStream) (words string) {
	for message, err := range stream.Messages() {
		if err != nil {
			return words + "ERROR"
		}
		words += wordOfItem(message) + " "
	}
	return words + "END"
}

func textOfElement(element any) string {
	switch reply, isReply := element.(hedgerow.Reply); {
	case !isReply:
		return wordOfItem(element.([]byte))
	case reply.Err == nil:
		return reply.Node + ": " + wordOfItem(reply.Data)
	default:
		return reply.Node + " fails: " + codeOf(reply.Err)
	}
}

func wordOfItem(item []byte) string {
	if text, _, isPadded := bytes.Cut(item, []byte(" ")); isPadded {
		return fmt.Sprintf("%s:%d", text, len(item))
	}
	return string(item)
}
