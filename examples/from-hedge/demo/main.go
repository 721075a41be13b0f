// The demo of hedge: its HTTP endpoints on port 3000, with the same texts. Try `curl -d 'k v' localhost:3000/put`.
package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"time"

	"hedgerow"
)

var hostname, _ = os.Hostname()

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	if err := run(ctx); err != nil && ctx.Err() == nil {
		log.Fatal(err) // only here, since it would skip Close
	}
}

func run(ctx context.Context) error {
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{
		OnSend:            confirm("leader", "message"),            // WithLeaderHandler
		OnBroadcast:       confirm("node", "broadcast message"),    // WithBroadcastHandler
		OnStream:          replyWith("one", "two"),                 // WithLeaderStreamChannels
		OnStreamBroadcast: replyWith("1_"+hostname, "2_"+hostname), // WithBroadcastStreamChannels
	})
	if err != nil {
		return err
	}
	defer node.Close()

	d, mux := demo{node}, http.NewServeMux()
	mux.Handle("/put", endpoint(d.put))
	mux.Handle("/get", endpoint(d.get))
	mux.Handle("/send", endpoint(d.send))
	mux.Handle("/broadcast", endpoint(d.broadcast))
	mux.Handle("/streamsend", endpoint(d.streamSend))
	mux.Handle("/streambroadcast", endpoint(d.streamBroadcast))
	mux.Handle("/sos", endpoint(d.spill))
	server := &http.Server{Addr: "127.0.0.1:3000", Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	context.AfterFunc(ctx, func() { server.Close() })
	return server.ListenAndServe()
}

// confirm returns a handler that says who has received a message.
func confirm(receiver, what string) hedgerow.Handler {
	return func(_ context.Context, m hedgerow.Message) ([]byte, error) {
		now := time.Now().UTC().Format(time.RFC3339)
		return fmt.Appendf(nil, "%s [%s/%s] received the %s [%s] on %s", receiver, hostname, m.Node.Address(), what, m.Data, now), nil
	}
}

// replyWith returns a handler that sends two replies for each message of a stream.
func replyWith(first, second string) hedgerow.StreamHandler {
	return func(_ context.Context, stream *hedgerow.IncomingStream) error {
		for _, err := range stream.Messages() {
			if err != nil {
				return err
			}
			if err := errors.Join(stream.Send([]byte(first)), stream.Send([]byte(second))); err != nil {
				return err
			}
		}
		return nil
	}
}

// endpoint returns the text of the response to a request with this body.
type endpoint func(r *http.Request, body string) (string, error)

// ServeHTTP gives a failure a true status, where hedge's demo responds with 200.
func (e endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), 30*time.Second) // a stream has no timeout of its own
	defer cancel()
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	text, err := e(r.WithContext(ctx), string(body))
	if err != nil {
		http.Error(w, err.Error(), statusOf(err))
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	fmt.Fprintln(w, text)
}

var errInvalidFormat = errors.New("invalid msg format")

func statusOf(err error) int {
	switch {
	case errors.Is(err, errInvalidFormat), errors.Is(err, hedgerow.ErrInvalidArgument), errors.Is(err, hedgerow.ErrTooLarge):
		return http.StatusBadRequest
	case errors.Is(err, hedgerow.ErrTimeout), errors.Is(err, hedgerow.ErrOutcomeUnknown):
		return http.StatusGatewayTimeout
	}
	return http.StatusServiceUnavailable
}

type demo struct{ node *hedgerow.AttachedNode }

var keyAndValue = regexp.MustCompile(`(?s)^\s*(\S+)\s(.*\S.*)$`)

func (d demo) put(r *http.Request, body string) (string, error) {
	match := keyAndValue.FindStringSubmatch(body)
	if match == nil {
		return "", fmt.Errorf(`%w: give "KEY VALUE" as the body, as in curl -d 'k v'`, errInvalidFormat)
	}
	_, err := d.node.Put(r.Context(), match[1], match[2])
	return fmt.Sprintf("put: sender=%s, key=%s, value=%s", hostname, match[1], match[2]), err
}

func (d demo) get(r *http.Request, body string) (string, error) {
	key, value := strings.TrimSpace(body), ""
	entry, found, err := d.node.Get(r.Context(), key)
	if found {
		value = fmt.Sprintf("{Key:%s Value:%s Timestamp:%v}", entry.Key, entry.Value, entry.Time)
	}
	return fmt.Sprintf("get: sender=%s, key=%s, value=[%s]", hostname, key, value), err
}

func (d demo) send(r *http.Request, body string) (string, error) {
	reply, err := d.node.Send(r.Context(), []byte(cmp.Or(body, "hello")))
	return fmt.Sprintf("sender=%s, reply=%s", hostname, reply), err
}

func (d demo) broadcast(r *http.Request, body string) (string, error) {
	var lines []string
	for reply, err := range d.node.BroadcastStream(r.Context(), []byte(cmp.Or(body, "hello"))) { // BroadcastArgs.Out
		if err != nil {
			return "", err
		}
		text := string(reply.Data)
		if reply.Err != nil {
			text = reply.Err.Error()
		}
		lines = append(lines, fmt.Sprintf("broadcast: sender=%s, reply=%s", hostname, text))
	}
	return strings.Join(lines, "\n"), nil
}

func (d demo) streamSend(r *http.Request, body string) (string, error) {
	stream, err := d.node.StreamToLeader(r.Context())
	if err != nil {
		return "", err
	}
	return "OK", exchange(stream, body, func(reply []byte) { fmt.Printf("reply: %s\n", reply) })
}

func (d demo) streamBroadcast(r *http.Request, body string) (string, error) {
	stream, err := d.node.StreamBroadcast(r.Context())
	if err != nil {
		return "", err
	}
	return "OK", exchange(stream, body, func(reply hedgerow.Reply) {
		if reply.Err != nil { // the other members continue
			fmt.Printf("%s: error: %v\n", reply.Node, reply.Err)
		} else {
			fmt.Printf("%s: reply: %s\n", reply.Node, reply.Data)
		}
	})
}

// exchange sends one message, and then reads all replies.
func exchange[R any](stream *hedgerow.Stream[R], message string, show func(R)) error {
	defer stream.Close()
	err := errors.Join(stream.Send([]byte(cmp.Or(message, "test"))), stream.CloseSend())
	if err != nil && !errors.Is(err, io.EOF) { // after io.EOF the replies have the result
		return err
	}
	for reply, err := range stream.Replies() {
		if err != nil {
			return err
		}
		show(reply)
	}
	return nil
}

// The limits of hedge's demo, which apply on each node.
const memoryBytes, diskBytes, records = 150_000, 120_000, 14_000

// spill writes more records than one node holds, and reads them twice.
func (d demo) spill(r *http.Request, _ string) (string, error) {
	ctx := r.Context()
	members, err := d.node.Members(ctx)
	if err != nil {
		return "", err
	}
	size := min(64, (memoryBytes+diskBytes)*len(members)*6/10/records-4) // fills 60 % of the cluster's limits
	record := func(i int) []byte { return fmt.Appendf(nil, "%d_%s", i, strings.Repeat("sos_", 16))[:size] }

	name := fmt.Sprintf("sos/%s/%d", r.URL.Query().Get("name"), time.Now().UnixNano()) // each request has its own store
	store, err := d.node.Spill(ctx, name,                                              // NewSoS
		hedgerow.MemoryBytes(memoryBytes), hedgerow.DiskBytes(diskBytes), hedgerow.Expiry(5*time.Second))
	if err != nil {
		return "", err
	}
	defer store.Close()
	writer := store.Writer(ctx)
	for i := range records {
		if err := writer.Append(record(i)); err != nil {
			return "", err
		}
	}
	if err := writer.Close(); err != nil {
		return "", err
	}
	for range 2 {
		if err := verify(ctx, store, record); err != nil {
			return "", err
		}
	}
	return "OK", nil
}

func verify(ctx context.Context, store *hedgerow.SpillStore, record func(int) []byte) error {
	count := 0
	for read, err := range store.Records(ctx) {
		if err != nil {
			return err
		}
		if !bytes.Equal(read, record(count)) {
			return fmt.Errorf("record %d is not what was written", count)
		}
		count++
	}
	if count != records {
		return fmt.Errorf("read %d of %d records", count, records)
	}
	return nil
}
