package hedgerow

import (
	"cmp"
	"context"
	"time"

	pb "hedgerow/hedgerowv1"
)

var runRenewals = &sharedRenewals{maxSharedRuns, (*Client).renewRuns}

// renewRuns renews attempts by RenewRuns.
func (c *Client) renewRuns(p policy, claims []*claim) ([]renewalOutcome, error) {
	if c.schedules.runService.isRefused() {
		return nil, errRenewAlone
	}
	request := &pb.RenewRunsRequest{}
	for _, cl := range claims {
		request.Runs = append(request.Runs, cl.grant.renewal.(*pb.RenewRunRequest))
	}
	defer c.schedules.measureRenewal(time.Now())
	response, err := callRunService(context.Background(), c.schedules.runService, p, pb.RunServiceClient.RenewRuns, request)
	if len(response.GetRenewals()) < len(claims) {
		return nil, cmp.Or(err, errRenewAlone)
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
