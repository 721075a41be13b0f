package hedgerow_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"hedgerow"
)

func echoStream(_ context.Context, stream *hedgerow.IncomingStream) error {
	for message, err := range stream.Messages() {
		if err != nil {
			return err
		}
		if err := stream.Send(message); err != nil {
			return err
		}
	}
	return nil
}

// allReplies returns the replies before the error.
func allReplies(stream *hedgerow.Stream[[]byte]) (all []string, err error) {
	for reply, err := range stream.Replies() {
		if err != nil {
			return all, err
		}
		all = append(all, string(reply))
	}
	return all, nil
}

// streamCluster has two nodes. A process at the first leads, and handles each stream with the function that open was given.
type streamCluster struct {
	ctx      context.Context
	urls     []string
	leader   *hedgerow.AttachedNode
	sender   *hedgerow.Client
	log      logRecorder
	handlers sync.Map
}

func newStreamCluster(t *testing.T) *streamCluster {
	t.Parallel()
	c := &streamCluster{}
	c.urls, _ = startAttachable(t, 2, "--lease", "60s")
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	t.Cleanup(cancel)
	handle := func(ctx context.Context, stream *hedgerow.IncomingStream) error {
		handler, _ := c.handlers.Load(stream.Metadata["test"])
		return handler.(hedgerow.StreamHandler)(ctx, stream)
	}
	c.leader = attach(t, c.urls[0], hedgerow.AttachConfig{
		Config: c.log.config(), OnStream: handle, OnStreamBroadcast: handle, RecoverHandlers: true,
		OnBroadcast: func(context.Context, hedgerow.Message) ([]byte, error) { return nil, errors.New("no cache") },
	})
	c.ctx, c.sender = ctx, connect(t, hedgerow.Config{Addresses: c.urls[1:]})
	until(t, "the process leads two members", func() bool { return c.leader.IsLeader() && len(must(c.sender.Members(ctx))) == 2 })
	return c
}

// use returns the option that leads a stream to this handler.
func (c *streamCluster) use(t *testing.T, handler hedgerow.StreamHandler) hedgerow.StreamOption {
	c.handlers.Store(t.Name(), handler)
	return hedgerow.Metadata(map[string]string{"test": t.Name()})
}

func (c *streamCluster) open(t *testing.T, handler hedgerow.StreamHandler) *hedgerow.Stream[[]byte] {
	stream := must(c.sender.StreamToLeader(c.ctx, c.use(t, handler)))
	t.Cleanup(func() { stream.Close() })
	return stream
}

// awaitEnd returns a handler that replies once, and then reports how its stream and its context have ended.
func awaitEnd() (hedgerow.StreamHandler, <-chan error) {
	ends := make(chan error, 1)
	return func(ctx context.Context, stream *hedgerow.IncomingStream) error {
		err := errors.Join(stream.Send([]byte("started")), errOf(stream.Recv()))
		<-ctx.Done()
		ends <- err
		return err
	}, ends
}

func TestStreams(t *testing.T) {
	c := newStreamCluster(t)

	t.Run("each reply comes before the next message is sent", func(t *testing.T) {
		stream := c.open(t, echoStream)
		for _, message := range []string{"a", "", strings.Repeat("x", 4<<20), "b"} {
			expect(t, stream.Send([]byte(message)), nil)
			expect(t, string(must(stream.Recv())) == message, true)
		}
		expectError(t, stream.Send(make([]byte, 4<<20+1)), hedgerow.ErrTooLarge, "at most 4194304")
		expect(t, []error{stream.CloseSend(), errOf(stream.Recv()), stream.Close(), errOf(stream.Recv())}, "[<nil> EOF <nil> EOF]")
		expectError(t, stream.Send(nil), hedgerow.ErrInvalidArgument, "before CloseSend")
	})

	t.Run("concurrent senders that read last get all replies in order", func(t *testing.T) {
		const goroutines, each = 4, 2000
		stream := c.open(t, echoStream)
		var sends []<-chan error
		for g := range goroutines {
			sends = append(sends, inBackground(func() (err error) {
				var message []byte
				for i := 0; i < each && err == nil; i++ {
					message = fmt.Appendf(message[:0], "%d %d %0500d", g, i, 0)
					err = stream.Send(message)
				}
				return err
			}))
		}
		for _, send := range sends {
			expect(t, receive(t, send), nil)
		}
		expect(t, stream.CloseSend(), nil)
		next := make([]int, goroutines)
		for _, reply := range must(allReplies(stream)) {
			g := int(reply[0] - '0')
			expect(t, reply, fmt.Sprintf("%d %d %0500d", g, next[g], 0))
			next[g]++
		}
		expect(t, next, "[2000 2000 2000 2000]")
	})

	t.Run("a sender that never reads an echo fails", func(t *testing.T) {
		stream, message := c.open(t, echoStream), make([]byte, 1<<19)
		var err error
		for sent := 0; err == nil && sent < 1000; sent++ {
			err = stream.Send(message)
		}
		expectError(t, err, hedgerow.ErrTooLarge, "over 16 MiB of replies are unread")
	})

	t.Run("the handler has the id, the sender and a fence, and no deadline", func(t *testing.T) {
		stream := c.open(t, func(ctx context.Context, stream *hedgerow.IncomingStream) error {
			_, hasDeadline := ctx.Deadline()
			_, err := stream.Node.Put(ctx, "a", "v", hedgerow.Fence(stream.Held))
			hasID := stream.ID != "" && stream.ID == stream.Metadata["id"]
			return stream.Send(fmt.Append(nil, hasID, stream.From != "" && stream.From != stream.Node.Address(), hasDeadline, err))
		})
		expect(t, must(allReplies(stream)), "[true true false <nil>]")
		expect(t, stream.Send(nil), io.EOF)
	})

	for text, fail := range map[string]func() error{
		"no ink":         func() error { return errors.New("no ink") },
		"not_now":        func() error { return hedgerow.Reject("not_now", "") },
		"panic: no luck": func() error { panic("no luck") },
	} {
		t.Run("the replies come before the failure "+text, func(t *testing.T) {
			stream := c.open(t, func(_ context.Context, stream *hedgerow.IncomingStream) error {
				return errors.Join(stream.Send([]byte("a")), stream.Send([]byte("b")), fail())
			})
			replies, err := allReplies(stream)
			expect(t, replies, "[a b]")
			expectError(t, err, hedgerow.ErrHandlerFailed, text)
			expectError(t, stream.Send(nil), hedgerow.ErrHandlerFailed, text)
			expect(t, c.log.count("error=\""+text+"\"")+c.log.count("error="+text), 1)
		})
	}

	t.Run("a handler that ends its goroutine fails", func(t *testing.T) {
		stream := c.open(t, func(context.Context, *hedgerow.IncomingStream) error { runtime.Goexit(); return nil })
		expectError(t, errOf(stream.Recv()), hedgerow.ErrHandlerFailed, "Goexit")
	})

	for _, how := range []string{"Close", "cancel", "client"} {
		t.Run("the handler sees no normal end after "+how, func(t *testing.T) {
			ctx, cancel := context.WithCancel(c.ctx)
			defer cancel()
			handler, ends := awaitEnd()
			sender, warnings := connect(t, hedgerow.Config{Addresses: c.urls[1:]}), c.log.count("level=WARN")
			stream := must(sender.StreamToLeader(ctx, c.use(t, handler)))
			expect(t, string(must(stream.Recv())), "started")
			want := hedgerow.ErrCanceled
			switch how {
			case "Close":
				stream.Close()
			case "cancel":
				cancel()
			default:
				want = hedgerow.ErrStopped
				sender.Close()
			}
			expectError(t, errOf(stream.Recv()), want, "")
			expectError(t, stream.Send(nil), want, "")
			expect(t, errors.As(receive(t, ends), new(*hedgerow.Error)), true)
			expect(t, c.log.count("level=WARN"), warnings)
		})
	}

	t.Run("lost responses neither drop nor duplicate a message", func(t *testing.T) {
		network := &network{}
		sender := connect(t, hedgerow.Config{Addresses: c.urls[1:], Transport: network})
		stream := must(sender.StreamToLeader(c.ctx, c.use(t, echoStream)))
		for _, message := range []string{"a", "b", "c"} {
			network.losses.Store(3)
			expect(t, stream.Send([]byte(message)), nil)
			expect(t, string(must(stream.Recv())), message)
		}
		expect(t, []error{stream.CloseSend(), errOf(stream.Recv())}, "[<nil> EOF]")
	})

	describe := func(reply hedgerow.Reply) string {
		var failure *hedgerow.Error
		if errors.As(reply.Err, &failure) {
			reply.Data = []byte(failure.Code)
		}
		return fmt.Sprint(reply.Node == c.leader.Address(), " ", string(reply.Data))
	}

	t.Run("in a stream to all, a member without a handler fails alone", func(t *testing.T) {
		read := func(options ...hedgerow.StreamOption) (all []string) {
			stream := must(c.sender.StreamBroadcast(c.ctx, append(options, c.use(t, echoStream))...))
			expect(t, errors.Join(stream.Send([]byte("a")), stream.CloseSend()), nil)
			for reply, err := range stream.Replies() {
				all = append(all, describe(must(reply, err)))
			}
			slices.Sort(all)
			return all
		}
		expect(t, read(), "[false no_handler true a]")
		expect(t, read(hedgerow.SkipSelf()), "[true a]")
		expect(t, read(hedgerow.OnlySendTo(c.leader.Address())), "[true a]")
	})

	t.Run("the failure of a broadcast's handler has its own code", func(t *testing.T) {
		var all []string
		for reply, err := range c.sender.BroadcastStream(c.ctx, nil, hedgerow.SkipSelf()) {
			all = append(all, describe(must(reply, err)))
		}
		for _, reply := range must(c.sender.Broadcast(c.ctx, nil, hedgerow.SkipSelf())) {
			all = append(all, describe(reply))
		}
		expect(t, all, "[true handler_failed true handler_failed]")
	})

	t.Run("a broadcast yields a reply while another member works, and ends with its loop", func(t *testing.T) {
		slow := attach(t, c.urls[1], hedgerow.AttachConfig{OnBroadcast: func(ctx context.Context, _ hedgerow.Message) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}})
		defer slow.Close()
		first := inBackground(func() error {
			for reply, err := range c.sender.BroadcastStream(c.ctx, nil) {
				return errors.Join(reply.Err, err)
			}
			return nil
		})
		expectError(t, receive(t, first), hedgerow.ErrHandlerFailed, "no cache")
	})

	t.Run("the close of the leader fails both sides, also if the handler returns nil", func(t *testing.T) {
		handler, ends := awaitEnd()
		stream := c.open(t, func(ctx context.Context, stream *hedgerow.IncomingStream) error {
			_ = handler(ctx, stream)
			return nil
		})
		expect(t, string(must(stream.Recv())), "started")
		c.leader.Close()
		for _, err := range []error{receive(t, ends), errOf(stream.Recv())} {
			expect(t, errors.As(err, new(*hedgerow.Error)), true)
		}
	})
}
