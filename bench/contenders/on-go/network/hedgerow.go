package main

import (
	"context"
	"errors"
	"time"

	"hedgerow"
)

type counter struct {
	Count int `json:"count"`
}

const (
	add  hedgerow.Action0[counter] = "add"
	look hedgerow.Action0[counter] = "look"
)

var counters = hedgerow.Actor[counter]{Prefix: "counters/"}

func connect(url string) *hedgerow.Client {
	return must(hedgerow.Connect(hedgerow.Config{Addresses: []string{url}}))
}

// attach serves until the program ends. Its work does nothing.
func attach(j job, config hedgerow.AttachConfig) work {
	must(hedgerow.Attach(ctx, j.URL, config))
	return func(int) time.Duration { return 0 }
}

func hedgerowWork(j job) work {
	c := connect(j.URL)
	put := func(key string) { must(c.Put(ctx, key, value)) }
	putOwn := whole(func(caller int) { put(j.ownName(caller)) })
	lock := func(caller int) func() { return must(c.Lock(ctx, j.ownName(caller))).Release }
	permit := func(caller int) func() { return must(c.Semaphore(j.ownName(caller), 5).Acquire(ctx)).Release }
	step := func(method hedgerow.Action0[counter]) work {
		return whole(func(int) { exitOn(method.Call(ctx, counters.At(c, j.ownName(0)))) })
	}
	switch j.Work {
	case "put":
		return putOwn
	case "put after a pause":
		return afterPause(putOwn)
	case "get":
		return j.existing(put, whole(func(caller int) {
			entry, _, err := c.Get(ctx, j.ownName(caller))
			check(must(entry, err).Value == value, "a key lacks its value")
		}))
	case "transaction":
		a, b, version := j.newName(), j.newName(), ""
		return whole(func(int) {
			version = must(c.Transact(ctx, hedgerow.Txn{
				If:  map[string]string{a: version, b: version},
				Put: []hedgerow.KeyValue{{Key: a, Value: value}, {Key: b, Value: value}},
			})).Version
		})
	case "failed condition":
		return j.existing(put, whole(func(caller int) {
			_, err := c.Put(ctx, j.ownName(caller), value, hedgerow.IfVersion(""))
			check(errors.Is(err, hedgerow.ErrConflict), "a condition has not failed")
		}))
	case "repeated put":
		putWithID := func() string { return must(c.Put(ctx, j.ownName(0), value, hedgerow.ID("same"))).Version }
		first := putWithID()
		return whole(func(int) { check(putWithID() == first, "a put was written twice") })
	case "lock":
		return acquisition(lock)
	case "release of a lock":
		return release(lock)
	case "lock and release":
		return cycle(lock)
	case "permit":
		return acquisition(permit)
	case "release of a permit":
		return release(permit)
	case "permit and release":
		return cycle(permit)
	case "put until its watcher":
		put(j.ownName(0))
		return untilEvent(func(onEvent func()) {
			for _, err := range connect(j.OtherURL).WatchInitial(ctx, j.ownName(0)) {
				exitOn(err)
				onEvent()
			}
		}, func() { put(j.ownName(0)) })
	case "publish until its subscriber":
		return untilEvent(func(onEvent func()) {
			subscription := must(connect(j.OtherURL).Subscribe(ctx, j.ownName(0)))
			onEvent()
			for message, err := range subscription.Messages() {
				if !must(message, err).Gap {
					onEvent()
				}
			}
		}, func() { exitOn(c.Publish(ctx, j.ownName(0), []byte(value))) })
	case "step":
		return step(add)
	case "step that only reads":
		step(add)(0)
		return step(look)
	case "serve the leader":
		return attach(j, hedgerow.AttachConfig{OnSend: func(context.Context, hedgerow.Message) ([]byte, error) { return nil, nil }})
	case "serve the actors":
		return attach(j, hedgerow.AttachConfig{Actors: hedgerow.Actors{hedgerow.ActorHandlers[counter]{
			Actor: counters,
			Methods: hedgerow.Methods[counter]{
				add.Handle(func(state *counter, _ context.Context, _ *hedgerow.Step) error { state.Count++; return nil }),
				look.Handle(func(*counter, context.Context, *hedgerow.Step) error { return nil }),
			},
		}}})
	}
	return nil
}
