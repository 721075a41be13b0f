package main

import (
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func etcdWork(j job) work {
	c := must(etcd.NewFromURL(j.URL))
	session := must(concurrency.NewSession(c))
	put := func(key string) { must(c.Put(ctx, key, value)) }
	putOwn := whole(func(caller int) { put(j.ownName(caller)) })
	// putIf puts all keys if each has this revision. 0 is that of an absent key.
	putIf := func(revision int64, keys ...string) *etcd.TxnResponse {
		var conditions []etcd.Cmp
		var puts []etcd.Op
		for _, key := range keys {
			conditions = append(conditions, etcd.Compare(etcd.ModRevision(key), "=", revision))
			puts = append(puts, etcd.OpPut(key, value))
		}
		return must(c.Txn(ctx).If(conditions...).Then(puts...).Commit())
	}
	lock := func(caller int) func() {
		mutex := concurrency.NewMutex(session, j.ownName(caller))
		exitOn(mutex.Lock(ctx))
		return func() { exitOn(mutex.Unlock(ctx)) }
	}
	switch j.Work {
	case "put":
		return putOwn
	case "put after a pause":
		return afterPause(putOwn)
	case "get":
		return j.existing(put, whole(func(caller int) {
			check(must(c.Get(ctx, j.ownName(caller))).Count == 1, "a key lacks its value")
		}))
	case "transaction":
		a, b, revision := j.newName(), j.newName(), int64(0)
		return whole(func(int) {
			response := putIf(revision, a, b)
			check(response.Succeeded, "a transaction met a conflict")
			revision = response.Header.Revision
		})
	case "failed condition":
		return j.existing(put, whole(func(caller int) {
			check(!putIf(0, j.ownName(caller)).Succeeded, "a condition has not failed")
		}))
	case "lock":
		return acquisition(lock)
	case "release of a lock":
		return release(lock)
	case "lock and release":
		return cycle(lock)
	case "put until its watcher":
		return untilEvent(func(onEvent func()) {
			for response := range must(etcd.NewFromURL(j.OtherURL)).Watch(ctx, j.ownName(0), etcd.WithCreatedNotify()) {
				exitOn(response.Err())
				onEvent()
			}
		}, func() { put(j.ownName(0)) })
	}
	return nil
}
