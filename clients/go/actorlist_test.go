package hedgerow_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"testing"

	"google.golang.org/protobuf/proto"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// pagesOfTwo makes the node respond to List with two entries at most.
func pagesOfTwo(w http.ResponseWriter, r *http.Request, pass http.Handler) {
	request := decode(must(io.ReadAll(r.Body)), &pb.ListRequest{})
	request.Limit = 2
	body := must(proto.Marshal(request))
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	pass.ServeHTTP(w, r)
}

func TestListYieldsMigratedActorsPageByPageAndNamesAStateThatDoesNotFit(t *testing.T) {
	ctx, cluster := begin(t)
	listed := shows
	listed.Prefix = nameOf(t, 0) + "/"
	for id, state := range map[string]string{
		"c": `{"revenue":3}`, "a": `{"revenue":1}`, "b": `{"takings":2,"__hedgerow_version":2}`, "deleted": `{"revenue":4}`,
		"": "the key of no actor",
	} {
		must(cluster.Put(ctx, listed.Prefix+id, state))
	}
	must(cluster.Delete(ctx, listed.Prefix+"deleted"))
	proxy := newNodeProxy(t, addresses[0])
	proxy.set("List", pagesOfTwo)
	reader := connect(t, hedgerow.Config{Addresses: []string{proxy.URL}, DisableSharedRequests: true})
	list := func() (entries []hedgerow.ActorEntry[show], last error) {
		for entry, err := range listed.List(ctx, reader) {
			expect(t, last, nil)
			if last = err; err == nil {
				entries = append(entries, entry)
			}
		}
		return entries, last
	}

	for entry, err := range listed.List(ctx, reader) {
		expect(t, []any{entry, err}, "[{a {1}} <nil>]")
		break
	}
	expect(t, len(proxy.seen("List")), 1)
	expect(t, fmt.Sprint(list()), "[{a {1}} {b {2}} {c {3}}] <nil>")

	for state, code := range map[string]hedgerow.Code{
		`{"takings":"much","__hedgerow_version":2}`: hedgerow.ErrHandlerFailed,
		`{"revenue":"a panic of Migrate"}`:          hedgerow.ErrHandlerFailed,
		`{"__hedgerow_version":3}`:                  hedgerow.ErrNoHandler,
	} {
		must(cluster.Put(ctx, listed.Prefix+"b", state))
		entries, err := list()
		expect(t, entries, "[{a {1}} {c {3}}]")
		expectError(t, err, code, fmt.Sprintf("unreadable states of %q: ", listed.Prefix+"b"))
	}
}

func TestListNamesTwentyUnreadableStatesOrLogsThemIfItEndsEarly(t *testing.T) {
	ctx, cluster := begin(t)
	listed := shows
	listed.Prefix = nameOf(t, 0) + "/"
	for number := range 22 {
		must(cluster.Put(ctx, fmt.Sprintf("%s%02d", listed.Prefix, number), "no JSON"))
	}
	must(cluster.Put(ctx, listed.Prefix+"z", `{"revenue":1}`))
	var logged logRecorder
	config := logged.config()
	config.Addresses, config.Token, config.Timeout = addresses, token, patience
	reader := must(hedgerow.Connect(config))
	defer reader.Close()
	named := fmt.Sprintf("%q and 2 more: ", listed.Prefix+"19")

	var last error
	for _, last = range listed.List(ctx, reader) {
	}
	expectError(t, last, hedgerow.ErrHandlerFailed, named)
	expect(t, []any{last.(*hedgerow.Error).Key == listed.Prefix+"00", logged.count("and 2 more")}, "[true 0]")
	for entry, err := range listed.List(ctx, reader) {
		expect(t, []any{entry, err}, "[{z {1}} <nil>]")
		break
	}
	expect(t, logged.count("and 2 more"), 1)
}

func TestOnlyAListOfActorsAsksTheNodeToRenewItsSnapshot(t *testing.T) {
	ctx, _ := begin(t)
	listed := shows
	listed.Prefix = nameOf(t, 0) + "/"
	proxy := newNodeProxy(t, addresses[0])
	renews := make(chan bool, 10)
	proxy.set("List", func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
		body := must(io.ReadAll(r.Body))
		renews <- decode(body, &pb.ListRequest{}).GetRenewSnapshot()
		r.Body = io.NopCloser(bytes.NewReader(body))
		pass.ServeHTTP(w, r)
	})
	reader := connect(t, hedgerow.Config{Addresses: []string{proxy.URL}, DisableSharedRequests: true})
	expect(t, []any{firstError(listed.List(ctx, reader)), <-renews}, "[<nil> true]")
	expect(t, []any{firstError(reader.List(ctx, listed.Prefix)), <-renews}, "[<nil> false]")
}

func TestListNeedsAClientAndAPrefix(t *testing.T) {
	ctx, cluster := begin(t)
	expectError(t, firstError(shows.List(ctx, nil)), hedgerow.ErrInvalidArgument, "has no client")
	expectError(t, firstError(shows.List(ctx, (&hedgerow.Step{}).Node)), hedgerow.ErrInvalidArgument, "has no client")
	expectError(t, firstError(hedgerow.Actor[show]{}.List(ctx, cluster)), hedgerow.ErrInvalidArgument, "Prefix is empty")
}

func TestFindStateDistinguishesAnAbsentActorFromOneInItsInitialState(t *testing.T) {
	ctx, cluster := begin(t)
	account := hedgerow.Actor[BankAccount]{Prefix: nameOf(t, 0) + "/", Initial: BankAccount{Balance: 5}}.At(cluster, "ann")
	expect(t, fmt.Sprint(account.FindState(ctx)), "{5} false <nil>")
	must(cluster.Put(ctx, account.Key(), `{"balance":5}`))
	expect(t, fmt.Sprint(account.FindState(ctx)), "{5} true <nil>")
	must(cluster.Delete(ctx, account.Key()))
	expect(t, fmt.Sprint(account.FindState(ctx)), "{5} false <nil>")
}
