package hedgerow

// Support for nodes of older releases.

import (
	"cmp"
	"context"
	"regexp"
	"strconv"
	"strings"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Time for which a watch's response without Elapsed is fresh. Its node sends a heartbeat after 8 idle seconds.
const untimedFreshness = 11 * time.Second

// versionOf computes the version if an older node has left it empty. The id "-" would match every value of a
// [NoAppend] key.
func versionOf(wire versioned) string {
	if wire.GetVersion() == "" && wire.GetId() == "-" {
		return "-@" + strconv.FormatInt(wire.GetTimestamp().AsTime().UnixMicro(), 10)
	}
	return cmp.Or(wire.GetVersion(), wire.GetId())
}

// replaceOlderConflict returns failure, unless it is the conflict with which an older node refuses every version of a
// [NoAppend] key. After that conflict a caller would retry forever, or use its Current, which matches every value.
func replaceOlderConflict(failure *Error, conditions []*pb.KeyCondition, url string) *Error {
	if failure.Current != "-" || len(conditions) != 1 || !strings.HasPrefix(conditions[0].Version, "-@") {
		return failure
	}
	return newError(ErrNotSupported, nil, "Put: %s is of an older release, which cannot compare versions of NoAppend puts: update the node", url)
}

// Nodes before 0.9.0 send no reasons. Their texts can no longer change.
var (
	unknownMethodText = regexp.MustCompile(`^nothing is served at \S*/(\w*)`)
	// A node takes an unknown method for a write. These methods only read, so a node that has them never refuses them so.
	// No node before 0.9.0 has ActorService.
	unknownReadText = regexp.MustCompile(`(?:Hedgerow|Actor)Service/(Subscribe|SpillFind|SpillFetch|EraseActor) `)
	// How 0.5.0 refuses @every and L.
	unknownCronFormText = regexp.MustCompile(`(@every|the last day of the month,) is not supported`)
)

// olderReason reads the reason of an error that has arrived without one, and the name of an unknown method.
func olderReason(code Code, message string) (_ errorReason, method string) {
	var match []string
	switch code {
	case ErrNotSupported, ErrNotFound: // the oldest release says ErrNotFound
		match = unknownMethodText.FindStringSubmatch(message)
	case ErrForbidden:
		match = unknownReadText.FindStringSubmatch(message)
	case ErrInvalidArgument:
		if unknownCronFormText.MatchString(message) {
			return reasonUnknownCronForm, ""
		}
	}
	if match == nil {
		return "", ""
	}
	return reasonUnknownMethod, match[1]
}

// unknownMethodError gives a node's refusal of a method that it lacks one code, and the fix.
func unknownMethodError(refusal *Error, method string) *Error {
	refusal.Code = ErrNotSupported
	if method == "Publish" || method == "Subscribe" {
		refusal.Message = "the node is of an older release, which has no topics: update the nodes"
	} else {
		refusal.Message += ": update the node, which is of an older release"
	}
	return refusal
}

// callSince070 is callSince for the methods of spill handles and streams.
func callSince070[Request, Response any](
	ctx context.Context, c *Client, p policy,
	method func(api, context.Context, Request) (Response, error), request Request,
) (Response, error) {
	return callSince(ctx, c, "0.7.0", p, method, request)
}

// callSince is like call, for a method that came with this release. It names the release that an older node lacks.
func callSince[Request, Response any](
	ctx context.Context, c *Client, release string, p policy,
	method func(api, context.Context, Request) (Response, error), request Request,
) (Response, error) {
	response, err := call(ctx, c, p, method, request)
	return response, namingRelease(err, p.what, release)
}

// namingRelease returns err, unless a node lacks the called method. The error then names the release that has it.
func namingRelease(err error, what, release string) error {
	if err == nil || asError(err).reason != reasonUnknownMethod {
		return err
	}
	return newError(ErrNotSupported, nil, "%s: the node is of an older release: update the nodes to %s or later", what, release)
}

// checkContinuesPages fails if an older node has ignored the token of a history's page, and returned all versions.
func checkContinuesPages(token string, page *pb.GetResponse) error {
	if token != "" && page.NextPageToken == nil {
		return newError(ErrNotSupported, nil, "History: a node of an older release cannot continue the pages: update it")
	}
	return nil
}
