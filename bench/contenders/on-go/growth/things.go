package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"hedgerow"
)

const actorsWithIDs = 100

// finish ends an item when it is due.
type finish func()

func nothing() {}

// runs has a function for each job and alarm, which reports its run.
var runs sync.Map

// awaitRun returns a function that waits for the job or alarm of this name.
func awaitRun(name string) finish {
	hasRun := make(chan struct{})
	runs.Store(name, sync.OnceFunc(func() { close(hasRun) }))
	return func() { <-hasRun }
}

func noteRun(name string, attempt int) error {
	if attempt > 1 {
		lost.Add(1)
	}
	report, _ := runs.Load(name)
	report.(func())()
	return nil
}

type customer struct{ Calls int }

const (
	count  hedgerow.Action0[customer]        = "count"
	plan   hedgerow.Action1[customer, int64] = "plan"
	charge hedgerow.Alarm[customer]          = "charge"
	renew  hedgerow.Alarm[customer]          = "renew"
)

var customers = hedgerow.Actor[customer]{Prefix: "customers/"}

var customerHandlers = hedgerow.ActorHandlers[customer]{
	Actor: customers,
	Methods: hedgerow.Methods[customer]{
		count.Handle(func(c *customer, _ context.Context, _ *hedgerow.Step) error { c.Calls++; return nil }),
		plan.Handle(func(c *customer, _ context.Context, step *hedgerow.Step, dueMs int64) error {
			c.Calls++
			charge.SetAt(step, time.UnixMilli(dueMs))
			renew.Set(step, 30*24*time.Hour)
			return nil
		}),
	},
	Alarms: hedgerow.Alarms[customer]{
		charge.Handle(func(_ *customer, _ context.Context, step *hedgerow.Step) error {
			step.Delete()
			return noteRun(step.Key, step.Attempt)
		}),
		renew.Handle(func(*customer, context.Context, *hedgerow.Step) error { lost.Add(1); return nil }),
	},
}

var create = map[string]func(client *hedgerow.Client, id int, due command) finish{
	"schedules": func(client *hedgerow.Client, id int, due command) finish {
		name := fmt.Sprint("job-", id)
		hasRun := awaitRun(name)
		go func() {
			job := func(_ context.Context, run hedgerow.Run) error { return noteRun(name, run.Attempt) }
			if err := client.Schedule(ctx, name, due.Cron, job); !errors.Is(err, hedgerow.ErrStopped) {
				check(err)
			}
		}()
		// The client declares in the background, in about the order of the calls.
		for id == given.Count-1 {
			if _, err := client.Runs(ctx, name); err == nil {
				break
			}
			time.Sleep(250 * time.Millisecond)
		}
		return hasRun
	},
	"actors": func(client *hedgerow.Client, id int, due command) finish {
		handle := customers.At(client, fmt.Sprint(id))
		hasRun := awaitRun(handle.Key())
		check(plan.Call(ctx, handle, due.AtMs))
		return hasRun
	},
	"ids": func(client *hedgerow.Client, id int, due command) finish {
		handle := customers.At(client, fmt.Sprint(id%actorsWithIDs))
		check(count.Call(ctx, handle.WithID(fmt.Sprint("call-", id), hedgerow.IDTTL(due.timeLeft()))))
		return nothing
	},
	"ttl keys": func(client *hedgerow.Client, id int, due command) finish {
		must(client.Put(ctx, fmt.Sprint("ttl/", id), "", hedgerow.TTL(due.timeLeft())))
		return nothing
	},
	"locks": func(client *hedgerow.Client, id int, _ command) finish {
		return releaseOf(must(client.Lock(ctx, fmt.Sprint("lock-", id))))
	},
	"semaphores": func(client *hedgerow.Client, id int, _ command) finish {
		return releaseOf(must(client.Semaphore(fmt.Sprint("permits-", id), 3).Acquire(ctx)))
	},
	"ephemeral keys": func(client *hedgerow.Client, id int, _ command) finish {
		must(client.Put(ctx, fmt.Sprint("here/", id), "", hedgerow.Ephemeral()))
		return nothing
	},
	"watches": createWatch,
	"topics":  createTopic,
}

type claim interface {
	Err() error
	Release()
}

func releaseOf(held claim) finish {
	return func() {
		if err := held.Err(); err != nil {
			log.Print(err)
			lost.Add(1)
		}
		held.Release()
	}
}

func createWatch(client *hedgerow.Client, id int, _ command) finish {
	key, values := fmt.Sprint("watched/", id), make(chan string)
	must(client.Put(ctx, key, "first"))
	go func() {
		for entry, err := range client.WatchInitial(ctx, key) {
			if values <- must(entry, err).Value; entry.Value != "first" {
				return
			}
		}
	}()
	<-values
	return func() {
		must(client.Put(ctx, key, "second"))
		if <-values != "second" {
			lost.Add(1)
		}
	}
}

func createTopic(client *hedgerow.Client, id int, _ command) finish {
	topic, areGaps := fmt.Sprint("topic-", id), make(chan bool)
	subscription := must(client.Subscribe(ctx, topic))
	go func() {
		for message, err := range subscription.Messages() {
			if areGaps <- must(message, err).Gap; !message.Gap {
				return
			}
		}
	}()
	return func() {
		<-areGaps // the gap of the failover
		check(client.Publish(ctx, topic, []byte("news")))
		for <-areGaps {
		}
		check(subscription.Close())
	}
}
