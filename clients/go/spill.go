package hedgerow

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

const (
	spillHandlePrefix = "hedgerow-spill:"
	// Replaces the default timeout for a call that appends or fetches records. A node waits 10 seconds for a silent host.
	spillTransferTimeout = 30 * time.Second
	// Maximum time without a call of an open writer or a running iteration. It is a third of the default expiry.
	maxSpillKeepAlive = 10 * time.Second
)

// SpillOption sets a limit of a spill store. Without it an existing store keeps its limit, and a new one gets the node's.
type SpillOption func(*pb.SpillLimits) error

// MemoryBytes limits the memory that the store uses on each node.
func MemoryBytes(limit int64) SpillOption {
	return func(l *pb.SpillLimits) (err error) { l.MemoryBytes, err = byteLimit("MemoryBytes", limit); return err }
}

// DiskBytes limits the disk space that the store uses on each node.
func DiskBytes(limit int64) SpillOption {
	return func(l *pb.SpillLimits) (err error) { l.DiskBytes, err = byteLimit("DiskBytes", limit); return err }
}

// Expiry is the time after its last use at which the store is deleted: 100 milliseconds to one day. Default: 30 seconds.
func Expiry(expiry time.Duration) SpillOption {
	return func(l *pb.SpillLimits) error { l.Expiry = durationpb.New(expiry); return nil }
}

func byteLimit(option string, limit int64) (*uint64, error) {
	if limit < 0 {
		return nil, usageError("%s is %d: give 0 or more", option, limit)
	}
	bytes := uint64(limit)
	return &bytes, nil
}

// SpillStore is scratch space: records in the memory and on the disks of the cluster, in the order of their appends. It is
// safe for concurrent use.
//
// The store lives at the node that has created it, and ends with that node. It also ends at [SpillStore.Close], and after
// its [Expiry] without an open writer, a running iteration or another call. Its methods then fail with [ErrNotFound].
type SpillStore struct {
	client         *Client
	name, handle   string
	maxRecordBytes int
	// Time without a call after which a writer or an iteration makes one.
	keepAlive time.Duration
	writers   sync.Map // the set of each open *recordSender
	// Whether Close was called, and whether a node has confirmed it.
	isClosed, isFreed atomic.Bool
}

// Spill opens the spill store of this name at the node that the client calls, and creates it if it does not exist. Behind a
// load balancer another call may reach another node: to share a store, pass its [SpillStore.Handle] to [Client.FindSpill].
//
// It fails with [ErrOtherLimit] if the store exists with other limits.
func (c *Client) Spill(ctx context.Context, name string, options ...SpillOption) (*SpillStore, error) {
	if strings.HasPrefix(name, spillHandlePrefix) {
		return nil, usageError("Spill: the name is the handle of a store: pass it to FindSpill")
	}
	request := &pb.SpillOpenRequest{Name: name, Limits: &pb.SpillLimits{}}
	for _, option := range options {
		if err := option(request.Limits); err != nil {
			return nil, err
		}
	}
	response, err := call(ctx, c, policy{what: "Spill"}, api.SpillOpen, request)
	if err != nil {
		return nil, err
	}
	return newSpillStore(c, response.Store)
}

// FindSpill returns an existing spill store, or fails with [ErrNotFound]. A [SpillStore.Handle] works at any node, and a
// name only at the node that has created the store.
func (c *Client) FindSpill(ctx context.Context, nameOrHandle string) (*SpillStore, error) {
	response, err := call(ctx, c, policy{what: "FindSpill"}, api.SpillFind, &pb.SpillFindRequest{Store: nameOrHandle})
	if err != nil {
		return nil, err
	}
	return newSpillStore(c, response.Store)
}

func newSpillStore(c *Client, status *pb.SpillStatus) (*SpillStore, error) {
	if status.GetHandle() == "" {
		return nil, invalidResponseError("no spill store")
	}
	s := &SpillStore{
		client: c, name: status.GetName(), handle: status.GetHandle(),
		maxRecordBytes: int(status.GetMaxRecordBytes()), keepAlive: maxSpillKeepAlive,
	}
	if expiry := status.GetLimits().GetExpiry().AsDuration(); expiry > 0 {
		s.keepAlive = min(expiry/3, maxSpillKeepAlive)
	}
	return s, nil
}

// Name returns the name that [Client.Spill] was given.
func (s *SpillStore) Name() string { return s.name }

// Handle returns an opaque text that names this store at any node, and no later store of the same name.
func (s *SpillStore) Handle() string { return s.handle }

// MaxRecordBytes returns the maximum size of a record: 4 KiB to 8 MiB, depending on the store's limits.
func (s *SpillStore) MaxRecordBytes() int { return s.maxRecordBytes }

// Stats returns the store's size, tiers, losses and limits. It first flushes the open writers of this SpillStore,
// and continues if that fails.
func (s *SpillStore) Stats(ctx context.Context) (SpillStats, error) {
	for writer := range s.writers.Range {
		_ = writer.(*recordSender).flush(ctx) // the writer keeps its records, and its next call tries again
	}
	if s.isClosed.Load() {
		return SpillStats{}, s.closedError()
	}
	response, err := s.find(ctx)
	return spillStatsOf(response.GetStore()), err
}

// Close deletes the store with all its records, for all its users, and drops the records that its writers have not sent.
// It is idempotent. To leave the store to other processes, close only your writers.
func (s *SpillStore) Close() error {
	s.isClosed.Store(true)
	for writer := range s.writers.Range {
		writer.(*recordSender).discard()
	}
	if s.isFreed.Load() {
		return nil
	}
	_, err := call(context.Background(), s.client, policy{what: "Close"}, api.SpillFree, &pb.SpillFreeRequest{Handle: s.handle})
	if err == nil {
		s.isFreed.Store(true)
	}
	return err
}

func (s *SpillStore) find(ctx context.Context) (*pb.SpillFindResponse, error) {
	return call(ctx, s.client, policy{what: "Stats"}, api.SpillFind, &pb.SpillFindRequest{Store: s.handle})
}

// prepareRead flushes the open writers, so a read misses no record that was appended before it.
func (s *SpillStore) prepareRead(ctx context.Context) error {
	for each := range s.writers.Range {
		writer := each.(*recordSender)
		if err := writer.flush(ctx); err != nil && !s.isClosed.Load() {
			if ctx.Err() != nil {
				return err
			}
			return writer.blockedReadError(asError(err))
		}
	}
	if s.isClosed.Load() {
		return s.closedError()
	}
	return nil
}

// moveRecords makes a call that appends or fetches records. It waits for an overloaded node without a limit.
func moveRecords[Request, Response any](
	ctx context.Context, s *SpillStore, p policy,
	method func(api, context.Context, Request) (Response, error), request Request,
) (Response, error) {
	p.timeout, p.endsAtOverload = s.client.recordsTimeout, true
	for refusals := 0; ; refusals++ {
		response, err := call(ctx, s.client, p, method, request)
		if err == nil || asError(err).Code != ErrOverloaded || hasEnded(ctx) {
			return response, err
		}
		// A refused call does not delay the store's expiry. The next one reports any lasting error.
		_, _ = s.find(ctx)
		pausing, stop := untilStopped(ctx, s.client.closed)
		sleep(pausing, s.client.retryDelay(refusals, asError(err)))
		stop()
	}
}

func (s *SpillStore) closedError() *Error {
	return newError(ErrNotFound, nil, "spill store %q is closed: open a new one with Spill", s.name)
}

// isStoreGone reports whether a call has found that its spill store has ended. A proxy's 404 says nothing about that.
func isStoreGone(err error) bool {
	return err != nil && asError(err).Code == ErrNotFound && !asError(err).lacksRoute()
}
