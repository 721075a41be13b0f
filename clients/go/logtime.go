package hedgerow

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	pb "hedgerow/hedgerowv1"
)

const (
	// Time for which a write may take effect. The leader erases no id sooner than a minute after its write.
	writeValidity = 45 * time.Second
	// Time for which a reading is used. The estimate is then 15 seconds early.
	maxReadingAge = 5 * time.Minute
	// Maximum ErrExpired errors of one write. It gets a new ValidUntil only if all its attempts had no effect.
	maxExpiredWrites = 3
)

// logTime is a lower bound of the log's clock, from the last response with a timestamp.
type logTime struct {
	mu              sync.Mutex
	reading, readAt time.Time
}

// update ignores nil, and a reading before the estimate: a repeated write returns the time of its first commit.
func (l *logTime) update(reading *timestamppb.Timestamp) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if reading.IsValid() && reading.AsTime().After(l.estimate()) {
		l.reading, l.readAt = reading.AsTime(), time.Now()
	}
}

// forget is called when a write has expired, perhaps because the log's clock has jumped.
func (l *logTime) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.readAt = time.Time{}
}

// validUntil returns ValidUntil for a write that starts now; nil without a fresh reading.
func (l *logTime) validUntil() *timestamppb.Timestamp {
	l.mu.Lock()
	defer l.mu.Unlock()
	if estimate := l.estimate(); !estimate.IsZero() {
		return timestamppb.New(estimate.Add(writeValidity))
	}
	return nil
}

// estimate is zero without a fresh reading. This machine's clock may be 5 % fast.
func (l *logTime) estimate() time.Time {
	age := time.Since(l.readAt)
	if age > maxReadingAge {
		return time.Time{}
	}
	return l.reading.Add(age - age/20)
}

// validUntil reads the log's time unless it is known. It returns nil if the node reports none.
func (c *Client) validUntil(ctx context.Context, write policy) (*timestamppb.Timestamp, error) {
	if known := c.logTime.validUntil(); known != nil {
		return known, nil
	}
	read := policy{what: write.what, deadline: write.deadline, allowedInClose: write.allowedInClose, limit: write.limit}
	status, err := call(ctx, c, read, api.Status, &pb.StatusRequest{AskLogTime: proto.Bool(true)})
	// A proxy may allow only writes. After a permanent error, the write reports its own.
	if err != nil && (asError(err).isTransient() || errors.Is(err, ErrCanceled)) {
		return nil, err
	}
	c.logTime.update(status.GetLogTime())
	return c.logTime.validUntil(), nil
}

// callWithValidUntil passes a ValidUntil to send. After ErrExpired it does so again, with a new reading of the log's time.
func callWithValidUntil[Response any](
	ctx context.Context, c *Client, p policy, send func(*timestamppb.Timestamp) (Response, error),
) (response Response, err error) {
	for range maxExpiredWrites {
		var validUntil *timestamppb.Timestamp
		if validUntil, err = c.validUntil(ctx, p); err != nil {
			return response, err
		}
		// After an attempt with an unknown outcome the error is ErrOutcomeUnknown.
		if response, err = send(validUntil); !errors.Is(err, ErrExpired) {
			break
		}
		c.logTime.forget()
	}
	return response, err
}

func setValidUntil(request any, time *timestamppb.Timestamp) {
	switch write := request.(type) {
	case *pb.PutRequest:
		write.ValidUntil = time
	case *pb.TransactRequest:
		write.ValidUntil = time
	case *pb.DeleteRequest:
		write.ValidUntil = time
	case *pb.PurgeRequest:
		write.ValidUntil = time
	}
}
