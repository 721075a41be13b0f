package hedgerow

// Support for nodes of older releases.

import (
	"cmp"
	"context"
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

// withUpdateHint adds the fix to an older node's message about a call that it does not have.
func withUpdateHint(message string) string {
	if strings.HasPrefix(message, "nothing is served at /hedgerow.v1.") {
		return message + ": update the node, which is of an older release"
	}
	return message
}

// olderTopicsError returns nil, unless an older node has refused a call of topics with another code than ErrNotSupported.
// The oldest release says ErrNotFound. Each takes an unknown call for a write, and refuses it to a read-only token.
func olderTopicsError(message string, code Code) *Error {
	const publish, subscribe = pb.HedgerowServicePublishProcedure, pb.HedgerowServiceSubscribeProcedure
	isUnknown := code == ErrNotFound && (strings.HasSuffix(message, publish) || strings.HasSuffix(message, subscribe))
	isTakenForWrite := code == ErrForbidden && strings.HasPrefix(message, subscribe+" ")
	if !isUnknown && !isTakenForWrite {
		return nil
	}
	return newError(ErrNotSupported, nil, "the node is of an older release, which has no topics: update the nodes")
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
	if err != nil && isUnknownMethod(asError(err)) {
		err = newError(ErrNotSupported, nil, "%s: the node is of an older release: update the nodes to %s or later", p.what, release)
	}
	return response, err
}

// isUnknownMethod knows the codes of all releases, as olderTopicsError does.
func isUnknownMethod(failure *Error) bool {
	switch text := failure.Message; failure.Code {
	case ErrNotSupported, ErrNotFound:
		return strings.HasPrefix(text, "nothing is served at ") || strings.Contains(text, "does not know this call")
	case ErrForbidden:
		const find, fetch = pb.HedgerowServiceSpillFindProcedure, pb.HedgerowServiceSpillFetchProcedure
		return strings.HasPrefix(text, find+" ") || strings.HasPrefix(text, fetch+" ")
	}
	return false
}

// checkContinuesPages fails if an older node has ignored the token of a history's page, and returned all versions.
func checkContinuesPages(token string, page *pb.GetResponse) error {
	if token != "" && page.NextPageToken == nil {
		return newError(ErrNotSupported, nil, "History: a node of an older release cannot continue the pages: update it")
	}
	return nil
}
