package hedgerow

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	pb "hedgerow/hedgerowv1"
)

// Result describes a committed write.
type Result struct {
	// ID of the new version, for [Client.WatchFrom].
	ID string
	// The new version, for [IfVersion].
	Version string
	// Time of the commit.
	Time time.Time
}

// Txn is a transaction: if all conditions hold, all puts and deletes happen, else none.
type Txn struct {
	// The version that each key must have. Empty: the key must be absent.
	If     map[string]string
	Put    []KeyValue
	Delete []string
}

// KeyValue is a put of a transaction. TTL and Ephemeral are optional, and mean the same as [TTL] and [Ephemeral].
type KeyValue struct {
	Key, Value string
	TTL        time.Duration
	Ephemeral  bool
}

// WriteOption changes a write. A write refuses an option that would have no effect on it.
type WriteOption struct {
	name  string
	apply func(*write)
}

// IfVersion writes only if the key has this version, or is absent if version is empty. Otherwise the write fails with
// [ErrConflict].
func IfVersion(version string) WriteOption {
	return WriteOption{"IfVersion", func(w *write) { w.ifVersion = &version }}
}

// ID gives the write your own id, with which you can repeat it after [ErrOutcomeUnknown] or [ErrTimeout]. It is written
// once. Default: a new id, which the client's own attempts share.
func ID(id string) WriteOption {
	return WriteOption{"ID", func(w *write) { w.id, w.hasID = id, true }}
}

// Fence writes only while the lock has its token. Otherwise the write fails with [ErrFenced], and the lock is lost.
func Fence(held Held) WriteOption {
	return WriteOption{"Fence", func(w *write) { w.held = &held }}
}

// TTL purges the key after this time, which must be at least 1 second.
func TTL(ttl time.Duration) WriteOption {
	return WriteOption{"TTL", func(w *write) { w.ttl = durationpb.New(ttl) }}
}

// Ephemeral purges the key when the lock of [Fence] ends. Without a fence the key ends with this client.
func Ephemeral() WriteOption {
	return WriteOption{"Ephemeral", func(w *write) { w.ephemeral = true }}
}

// NoAppend replaces the value of the last such put, and keeps no history of it. The client does not repeat such a put
// if its outcome is unknown.
func NoAppend() WriteOption {
	return WriteOption{"NoAppend", func(w *write) { w.noAppend = true }}
}

// DirectWrite writes from the called node instead of through the leader. Watchers may get the version 30 seconds later.
func DirectWrite() WriteOption {
	return WriteOption{"DirectWrite", func(w *write) { w.direct = true }}
}

// Partial lets [Client.DeletePrefix] and [Client.PurgePrefix] take a prefix with any ending. Then "customers/7"
// includes "customers/70".
func Partial() WriteOption {
	return WriteOption{"Partial", func(w *write) { w.partial = proto.Bool(true) }}
}

// write has the options of one write.
type write struct {
	what                               string
	id                                 string
	ifVersion                          *string
	partial                            *bool
	held                               *Held
	ttl                                *durationpb.Duration
	hasID, ephemeral, noAppend, direct bool
}

func newWrite(what string, options []WriteOption, refused ...string) (*write, error) {
	w := &write{what: what}
	for _, option := range options {
		if slices.Contains(refused, option.name) {
			fix := "remove it"
			if what == "Transact" && option.name != "NoAppend" {
				fix = "use Txn.If, or the fields of KeyValue"
			}
			return nil, usageError("%s has no option %s: %s", what, option.name, fix)
		}
		if option.apply != nil {
			option.apply(w)
		}
	}
	switch {
	case w.held != nil && w.held.grant != nil && errors.Is(w.held.Err(), ErrNotSupported):
		return nil, w.held.Err() // the result of Owned in a worker
	case w.partial != nil && what != "DeletePrefix" && what != "PurgePrefix":
		return nil, usageError("%s has no option Partial: remove it", what)
	case w.hasID && w.id == "":
		return nil, usageError("%s: the ID is empty: give 1 to 128 bytes, or remove the option", what)
	case w.ttl != nil && w.ttl.AsDuration() < time.Second:
		return nil, usageError("%s: the TTL is %v: give a duration such as 30*time.Second, minimum 1s", what, w.ttl.AsDuration())
	case !w.hasID && !w.noAppend && !slices.Contains(refused, "ID"):
		w.id = newID()
	}
	return w, nil
}

// newID starts with the time, so consecutive writes share a page of the database's index of ids.
func newID() string {
	return strconv.FormatInt(time.Now().UnixMicro(), 32) + rand.Text()
}

func (w *write) fence() *pb.Fence {
	if w.held == nil {
		return nil
	}
	return &pb.Fence{Name: w.held.Name, Token: w.held.Token}
}

func (w *write) conditions(request any) []*pb.KeyCondition {
	if single, ok := request.(interface{ GetKey() string }); ok && w.ifVersion != nil {
		return []*pb.KeyCondition{{Key: single.GetKey(), Version: *w.ifVersion}}
	}
	txn, _ := request.(*pb.TransactRequest)
	return txn.GetConditions()
}

// versioned is the response to a write.
type versioned interface {
	GetId() string
	GetVersion() string
	GetTimestamp() *timestamppb.Timestamp
}

// sendWrite sends a write with the same ValidUntil for all its attempts.
func sendWrite[Request any, Response versioned](
	ctx context.Context, c *Client, w *write, method func(api, context.Context, Request) (Response, error), request Request,
) (response Response, err error) {
	if failure := c.failPureStep(); failure != nil {
		return response, failure
	}
	if !c.calls.enter() {
		return response, closedError()
	}
	defer c.calls.leave()
	p := policy{what: w.what, atMostOnce: w.id == "", writes: true, conditions: w.conditions(request), limit: c.writeCalls}
	p.allowedInClose, p.deadline = true, time.Now().Add(c.timeout)
	if err = c.watchStarts.awaitBefore(ctx, p, request); err != nil {
		return response, err
	}
	response, err = callWithValidUntil(ctx, c, p, func(validUntil *timestamppb.Timestamp) (Response, error) {
		setValidUntil(request, validUntil)
		return call(ctx, c, p, method, request)
	})
	c.logTime.update(response.GetTimestamp())
	if errors.Is(err, ErrFenced) && w.held != nil {
		c.loseFenced(*w.held)
	}
	return response, err
}

func resultOf[Response versioned](response Response, err error) (Result, error) {
	if err != nil {
		return Result{}, err
	}
	if response.GetTimestamp() == nil {
		return Result{}, newError(ErrOutcomeUnknown, nil, "the response has no timestamp, so no node sent it: %s", addressFix)
	}
	return Result{ID: response.GetId(), Version: response.GetVersion(), Time: response.GetTimestamp().AsTime()}, nil
}

// Put adds a version to a key. The database has committed it when Put returns.
func (c *Client) Put(ctx context.Context, key, value string, options ...WriteOption) (Result, error) {
	if failure := c.failPureStep(); failure != nil {
		return Result{}, failure
	}
	w, err := newWrite("Put", options)
	if err != nil {
		return Result{}, err
	}
	if w.ttl == nil && !w.ephemeral {
		return resultOf(sendWrite(ctx, c, w, api.Put, &pb.PutRequest{
			Key: key, Value: value, Id: w.id, IfVersion: w.ifVersion, Fence: w.fence(), NoAppend: w.noAppend, DirectWrite: w.direct,
		}))
	}
	request := &pb.TransactRequest{Puts: []*pb.KeyPut{{Key: key, Value: value, Ttl: w.ttl, Ephemeral: w.ephemeral}}}
	if w.ifVersion != nil {
		request.Conditions = []*pb.KeyCondition{{Key: key, Version: *w.ifVersion}}
	}
	return c.transact(ctx, w, request)
}

// Transact commits a transaction of at most 100 keys. It takes the options [ID], [Fence] and [DirectWrite].
func (c *Client) Transact(ctx context.Context, txn Txn, options ...WriteOption) (Result, error) {
	if failure := c.failPureStep(); failure != nil {
		return Result{}, failure
	}
	w, err := newWrite("Transact", options, "IfVersion", "TTL", "Ephemeral", "NoAppend")
	if err != nil {
		return Result{}, err
	}
	request := &pb.TransactRequest{Deletes: txn.Delete}
	for key, version := range txn.If {
		request.Conditions = append(request.Conditions, &pb.KeyCondition{Key: key, Version: version})
	}
	for _, put := range txn.Put {
		request.Puts = append(request.Puts,
			&pb.KeyPut{Key: put.Key, Value: put.Value, Ttl: optionalDuration(put.TTL), Ephemeral: put.Ephemeral})
	}
	return c.transact(ctx, w, request)
}

func (c *Client) transact(ctx context.Context, w *write, request *pb.TransactRequest) (Result, error) {
	if w.held == nil && slices.ContainsFunc(request.Puts, (*pb.KeyPut).GetEphemeral) {
		held, err := c.ephemeralFence(ctx)
		if err != nil {
			return Result{}, err
		}
		w.held = &held
	}
	request.Id, request.Fence, request.NoAppend, request.DirectWrite = w.id, w.fence(), w.noAppend, w.direct
	return resultOf(sendWrite(ctx, c, w, api.Transact, request))
}

// Delete deletes a key, and keeps its history. Deleting an absent key succeeds.
func (c *Client) Delete(ctx context.Context, key string, options ...WriteOption) (Result, error) {
	w, err := newWrite("Delete", options, "TTL", "Ephemeral", "NoAppend")
	if err != nil {
		return Result{}, err
	}
	return resultOf(sendWrite(ctx, c, w, api.Delete,
		&pb.DeleteRequest{Key: key, Id: w.id, IfVersion: w.ifVersion, Fence: w.fence(), DirectWrite: w.direct}))
}

// Purge deletes a key with its history.
func (c *Client) Purge(ctx context.Context, key string, options ...WriteOption) (Result, error) {
	w, err := newWrite("Purge", options, "TTL", "Ephemeral", "NoAppend")
	if err != nil {
		return Result{}, err
	}
	return resultOf(sendWrite(ctx, c, w, api.Purge,
		&pb.PurgeRequest{Key: key, Id: w.id, IfVersion: w.ifVersion, Fence: w.fence(), DirectWrite: w.direct}))
}

// newPrefixWrite also checks the prefix's ending, since a node of 0.11.0 takes any.
func newPrefixWrite(what, prefix string, options []WriteOption) (*write, error) {
	w, err := newWrite(what, options, "ID", "IfVersion", "TTL", "Ephemeral", "NoAppend")
	if err != nil || w.partial != nil || prefix == "" || strings.HasSuffix(prefix, "/") || strings.HasSuffix(prefix, ":") {
		return w, err
	}
	end := prefix[max(0, len(prefix)-200):]
	return nil, usageError("%s: the prefix %q does not end with / or :, so it also matches %q: add the separator, or the option Partial",
		what, end, end+"0")
}

// DeletePrefix deletes all keys with a prefix, and returns their number. After an error some may be deleted: call it
// again. The prefix must end with "/" or ":". It takes the options [Fence], [DirectWrite] and [Partial].
func (c *Client) DeletePrefix(ctx context.Context, prefix string, options ...WriteOption) (int, error) {
	w, err := newPrefixWrite("DeletePrefix", prefix, options)
	if err != nil {
		return 0, err
	}
	response, err := sendWrite(ctx, c, w, api.Delete,
		&pb.DeleteRequest{Prefix: prefix, Partial: w.partial, Fence: w.fence(), DirectWrite: w.direct})
	return int(response.GetCount()), err
}

// PurgePrefix works like [Client.DeletePrefix], and also removes the histories.
func (c *Client) PurgePrefix(ctx context.Context, prefix string, options ...WriteOption) (int, error) {
	w, err := newPrefixWrite("PurgePrefix", prefix, options)
	if err != nil {
		return 0, err
	}
	response, err := sendWrite(ctx, c, w, api.Purge,
		&pb.PurgeRequest{Prefix: prefix, Partial: w.partial, Fence: w.fence(), DirectWrite: w.direct})
	return int(response.GetCount()), err
}

// optionalDuration is nil for 0.
func optionalDuration(duration time.Duration) *durationpb.Duration {
	if duration == 0 {
		return nil
	}
	return durationpb.New(duration)
}
