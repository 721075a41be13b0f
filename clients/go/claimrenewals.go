package hedgerow

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

// Maximum claims in one RenewClaims.
const maxGroupClaims = 1000

// renewClaims renews locks or permits by RenewClaims.
func (c *Client) renewClaims(p policy, claims []*claim) ([]renewalOutcome, error) {
	request, response := &pb.RenewClaimsRequest{}, &pb.RenewClaimsResponse{}
	for _, cl := range claims {
		switch renewal := cl.grant.renewal.(type) {
		case *pb.AcquireLockRequest:
			request.Locks = append(request.Locks, renewal)
		case *pb.AcquireSemaphoreRequest:
			request.Permits = append(request.Permits, renewal)
		}
	}
	result, err := callEndpoints(context.Background(), c, p, func(ctx context.Context, e *endpoint) (callResult, error) {
		result := e.api.(*sharingAPI).renewals.sendBatchOfOne(ctx, "RenewClaims", request)
		return result, result.err
	})
	if err != nil && !asError(err).needsOwnCalls() {
		return nil, err
	}
	if err != nil || result.sendAlone || proto.Unmarshal(result.response, response) != nil {
		return nil, errRenewAlone
	}
	return outcomesOf(response, len(claims))
}

func outcomesOf(response *pb.RenewClaimsResponse, count int) ([]renewalOutcome, error) {
	outcomes := slices.Repeat([]renewalOutcome{{lease: response.Lease.AsDuration()}}, count)
	fail := func(positions []uint32, err error) {
		for _, position := range positions {
			if position < uint32(count) {
				outcomes[position].err = err
			}
		}
	}
	fail(response.SendAlone, errRenewAlone)
	fail(response.Failed, newError(ErrUnavailable, nil, "%s", response.Error))
	if slices.ContainsFunc(outcomes, func(each renewalOutcome) bool { return each.lease <= 0 && each.err == nil }) {
		return nil, errRenewAlone // a response that neither renews nor names a claim is not from a node
	}
	return outcomes, nil
}
