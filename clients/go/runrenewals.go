package hedgerow

import (
	"context"
	"time"

	pb "hedgerow/hedgerowv1"
)

var runRenewals = &sharedRenewals{maxSharedRuns, (*Client).renewRuns}

// renewRuns renews attempts by RenewRuns.
func (c *Client) renewRuns(p policy, claims []*claim) ([]renewalOutcome, error) {
	request := &pb.RenewRunsRequest{}
	for _, cl := range claims {
		request.Runs = append(request.Runs, cl.grant.renewal.(*pb.RenewRunRequest))
	}
	defer c.schedules.measureRenewal(time.Now())
	response, err := callEndpoints(context.Background(), c, p, func(ctx context.Context, e *endpoint) (*pb.RenewRunsResponse, error) {
		return e.runs.RenewRuns(ctx, request)
	})
	if err != nil && !asError(err).needsOwnCalls() {
		return nil, err
	}
	if len(response.GetRenewals()) < len(claims) {
		return nil, errRenewAlone
	}
	outcomes := make([]renewalOutcome, len(claims))
	for position, renewal := range response.Renewals[:len(claims)] {
		switch {
		case renewal.Lease != nil:
			outcomes[position].lease = renewal.Lease.AsDuration()
		case renewal.Lost:
			outcomes[position].err = newError(ErrClaimLost, nil, "%s", renewal.Error)
		default:
			outcomes[position].err = newError(ErrUnavailable, nil, "%s", renewal.Error)
		}
	}
	return outcomes, nil
}
