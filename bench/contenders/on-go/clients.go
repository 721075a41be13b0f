package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"reflect"
	"sync"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

const ttl = time.Hour

var ctx = context.Background()

// stored is empty for an absent key. Hedgerow sets the version, etcd the revision.
type stored struct {
	key, value, version string
	revision            int64
	expires             bool
}

// client is as in ../client-work.ts. An error ends the program.
type client interface {
	put(key, value string)
	get(key string) stored
	create(key, value string) bool
	transact(a, b stored, value string)
	lock(name string) (release func())
	tryLock(name string) (release func())
	watch(prefix string, onValue func(string))
}

var clients = map[string]func(url string) client{
	"hedgerow": connectHedgerow,
	"unshared": func(url string) client {
		config := hedgerow.Config{Addresses: []string{url}}
		// The driver must also compile with an older release's client, which lacks this field.
		reflect.ValueOf(&config).Elem().FieldByName("DisableSharedRequests").SetBool(true)
		return hedgerowClient{must(hedgerow.Connect(config))}
	},
	"generated": func(url string) client {
		// The default transport keeps only two connections.
		transport := &http.Transport{MaxIdleConnsPerHost: 1024}
		return generatedClient{connectHedgerow(url), pb.NewHedgerowServiceClient(&http.Client{Transport: transport}, url)}
	},
	"etcd": func(url string) client {
		c := must(etcd.NewFromURL(url))
		return etcdClient{c, must(concurrency.NewSession(c)), must(c.Grant(ctx, int64(ttl.Seconds()))).ID}
	},
}

type hedgerowClient struct{ *hedgerow.Client }

func connectHedgerow(url string) client {
	return hedgerowClient{must(hedgerow.Connect(hedgerow.Config{Addresses: []string{url}, Token: os.Getenv("BENCH_TOKEN")}))}
}

func (c hedgerowClient) put(key, value string) { must(c.Put(ctx, key, value)) }

func (c hedgerowClient) get(key string) stored {
	entry, _, err := c.Get(ctx, key)
	exitOn(err)
	return stored{key: key, value: entry.Value, version: entry.Version, expires: entry.TTL > 0}
}

func (c hedgerowClient) create(key, value string) bool {
	_, err := c.Put(ctx, key, value, hedgerow.IfVersion(""), hedgerow.TTL(ttl))
	if errors.Is(err, hedgerow.ErrConflict) {
		return false
	}
	return must(true, err)
}

func (c hedgerowClient) transact(a, b stored, value string) {
	must(c.Transact(ctx, hedgerow.Txn{
		If:  map[string]string{a.key: a.version, b.key: b.version},
		Put: []hedgerow.KeyValue{{Key: a.key, Value: value}, {Key: b.key, Value: value}},
	}))
}

func (c hedgerowClient) lock(name string) func() { return must(c.Lock(ctx, name)).Release }

func (c hedgerowClient) tryLock(name string) func() {
	held, err := c.TryLock(ctx, name)
	if errors.Is(err, hedgerow.ErrTaken) {
		return nil
	}
	return must(held, err).Release
}

func (c hedgerowClient) watch(prefix string, onValue func(string)) {
	begun := make(chan struct{})
	onBegun := sync.OnceFunc(func() { close(begun) })
	go func() {
		for batch, err := range c.WatchPrefix(ctx, prefix, "") {
			exitOn(err)
			onBegun()
			for _, entry := range batch.Entries {
				onValue(entry.Value)
			}
		}
	}()
	<-begun
}

type generatedClient struct {
	client
	service pb.HedgerowServiceClient
}

func (c generatedClient) put(key, value string) {
	must(c.service.Put(ctx, &pb.PutRequest{Key: key, Value: value}))
}

// etcdClient has one session for all its locks, and one lease for all its keys with a ttl.
type etcdClient struct {
	*etcd.Client
	session *concurrency.Session
	lease   etcd.LeaseID
}

func (c etcdClient) put(key, value string) { must(c.Put(ctx, key, value)) }

func (c etcdClient) get(key string) stored {
	found := must(c.Get(ctx, key)).Kvs
	if len(found) == 0 {
		return stored{}
	}
	return stored{key: key, value: string(found[0].Value), revision: found[0].ModRevision, expires: found[0].Lease != 0}
}

func (c etcdClient) create(key, value string) bool {
	absent := etcd.Compare(etcd.CreateRevision(key), "=", 0)
	return must(c.Txn(ctx).If(absent).Then(etcd.OpPut(key, value, etcd.WithLease(c.lease))).Commit()).Succeeded
}

func (c etcdClient) transact(a, b stored, value string) {
	unchanged := func(s stored) etcd.Cmp { return etcd.Compare(etcd.ModRevision(s.key), "=", s.revision) }
	txn := c.Txn(ctx).If(unchanged(a), unchanged(b)).Then(etcd.OpPut(a.key, value), etcd.OpPut(b.key, value))
	check(must(txn.Commit()).Succeeded, "a transaction met a conflict")
}

func (c etcdClient) lock(name string) func() {
	mutex := concurrency.NewMutex(c.session, name)
	exitOn(mutex.Lock(ctx))
	return func() { exitOn(mutex.Unlock(ctx)) }
}

func (c etcdClient) tryLock(name string) func() {
	mutex := concurrency.NewMutex(c.session, name)
	err := mutex.TryLock(ctx)
	if errors.Is(err, concurrency.ErrLocked) {
		return nil
	}
	exitOn(err)
	return func() { exitOn(mutex.Unlock(ctx)) }
}

func (c etcdClient) watch(prefix string, onValue func(string)) {
	responses := c.Watch(ctx, prefix, etcd.WithPrefix(), etcd.WithCreatedNotify())
	check((<-responses).Created, "a watch has not begun")
	go func() {
		for response := range responses {
			exitOn(response.Err())
			for _, event := range response.Events {
				onValue(string(event.Kv.Value))
			}
		}
	}()
}
