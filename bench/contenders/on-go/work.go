package main

import (
	"log"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"
)

// work is as in ../client-work.ts, which explains it. Only call is required.
type work struct {
	before, call, verify func(caller, n int)
	beside               func()
}

const (
	keys             = 2_560
	usedNames        = 256
	newNames         = math.MaxInt
	fillers          = 64
	hold             = 150 * time.Millisecond
	seldomPause      = 100 * time.Millisecond
	randomPause      = 40 * time.Millisecond
	besidePace       = 250 * time.Millisecond
	waitTime         = 5 * time.Second
	largeValueLength = 2 << 20
)

var padding = strings.Repeat("v", 64)

func valueAt(n int) string {
	digits := strconv.Itoa(n)
	return padding[len(digits):] + digits
}

// prefix is the start of the job's keys and locks.
var prefix = "name/"

func nameAt(i int) string { return prefix + strconv.Itoa(i) }

// ownName returns one of count names, which no other caller uses.
func (j job) ownName(count, caller, n int) string { return nameAt((n*j.Callers + caller) % count) }

func check(isSo bool, problem string) {
	if !isSo {
		log.Fatal("the work was not done: ", problem)
	}
}

func read(c client, key string, n int) stored {
	found := c.get(key)
	check(found.value == valueAt(n), "a key lacks its value")
	return found
}

func fill(count int, write func(i int)) {
	inParallel(fillers, func(first int) {
		for i := first; i < count; i += fillers {
			write(i)
		}
	})
}

func lockWork(j job, c, other client, names int) work {
	return work{
		call: func(caller, n int) { c.lock(j.ownName(names, caller, n))() },
		verify: func(caller, n int) {
			name := j.ownName(names, caller, n)
			release := other.tryLock(name)
			check(release != nil, "a lock was not released")
			check(c.tryLock(name) == nil, "a lock has two holders")
			release()
		},
	}
}

func transactionWork(j job, c, other client) work {
	fill(2*j.Callers, func(i int) { c.put(nameAt(i), valueAt(0)) })
	readBoth := func(by client, caller, n int) (a, b stored) {
		return read(by, nameAt(2*caller), n), read(by, nameAt(2*caller+1), n)
	}
	return work{
		call: func(caller, n int) {
			a, b := readBoth(c, caller, n)
			c.transact(a, b, valueAt(n+1))
		},
		verify: func(caller, n int) { readBoth(other, caller, n+1) },
	}
}

func putWork(j job, c, other client) work {
	return work{
		call:   func(caller, n int) { c.put(j.ownName(keys, caller, n), valueAt(n)) },
		verify: func(caller, n int) { read(other, j.ownName(keys, caller, n), n) },
	}
}

// watchWork calls watcherClient for the client of each watcher.
func watchWork(j job, c client, watcherClient func() client) work {
	var missing sync.WaitGroup
	inParallel(j.Watchers, func(int) {
		next := 0
		watcherClient().watch(prefix, func(value string) {
			check(value == valueAt(next), "a watcher got a wrong value")
			next++
			missing.Done()
		})
	})
	return work{call: func(caller, n int) {
		missing.Add(j.Watchers)
		c.put(j.ownName(keys, caller, n), valueAt(n))
		missing.Wait()
	}}
}

func seldom(w work) work {
	w.before = func(int, int) { time.Sleep(seldomPause) }
	return w
}

// randomPutWork calls callerClient for the client of each caller.
func randomPutWork(j job, other client, callerClient func() client) work {
	puts := make([]work, j.Callers)
	for caller := range puts {
		puts[caller] = putWork(j, callerClient(), other)
	}
	return work{
		before: func(int, int) { time.Sleep(time.Duration(rand.ExpFloat64() * float64(randomPause))) },
		call:   func(caller, n int) { puts[caller].call(caller, n) },
		verify: puts[0].verify,
	}
}

// waitForHolder waits for a lock, which holder keeps for waitTime.
func waitForHolder(waiter, holder client, name string) {
	release, granted := holder.lock(name), make(chan func(), 1)
	go func() { granted <- waiter.lock(name) }()
	time.Sleep(waitTime)
	check(len(granted) == 0, "a lock has two holders")
	release()
	(<-granted)()
}

var works = map[string]func(j job, c, other client) work{
	"put": func(j job, c, other client) work {
		fill(keys, func(i int) { c.put(nameAt(i), padding) })
		return putWork(j, c, other)
	},
	"get": func(j job, c, _ client) work {
		fill(keys, func(i int) { c.put(nameAt(i), valueAt(i)) })
		return work{call: func(caller, n int) {
			i := (n*j.Callers + caller) % keys
			read(c, nameAt(i), i)
		}}
	},
	"new key": func(j job, c, other client) work {
		return work{
			call: func(caller, n int) {
				check(c.create(j.ownName(newNames, caller, n), valueAt(n)), "a new key exists")
			},
			verify: func(caller, n int) {
				key := j.ownName(newNames, caller, n)
				check(read(other, key, n).expires, "a key has no ttl")
				check(!c.create(key, ""), "a key was created twice")
			},
		}
	},
	"to owner": func(j job, c, _ client) work {
		return work{call: func(caller, n int) {
			reply := must(c.(hedgerowClient).SendToOwner(ctx, j.ownName(keys, caller, n), []byte(valueAt(n))))
			check(string(reply) == valueAt(n), "a reply differs from its message")
		}}
	},
	"transaction": transactionWork,
	"new lock":    func(j job, c, other client) work { return lockWork(j, c, other, newNames) },
	"used lock": func(j job, c, other client) work {
		fill(usedNames, func(i int) { c.lock(nameAt(i))() })
		return lockWork(j, c, other, usedNames)
	},
	"watch": func(j job, c, _ client) work { return watchWork(j, c, func() client { return c }) },
	"watch by clients": func(j job, c, _ client) work {
		return watchWork(j, c, func() client { return clients[j.Client](j.URL) })
	},
	"seldom put": func(j job, c, other client) work { return seldom(putWork(j, c, other)) },
	"seldom get": func(_ job, c, _ client) work {
		c.put("name", valueAt(0))
		return seldom(work{call: func(int, int) { read(c, "name", 0) }})
	},
	"seldom lock": func(j job, c, other client) work { return seldom(lockWork(j, c, other, newNames)) },
	"random put":  func(j job, c, other client) work { return randomPutWork(j, other, func() client { return c }) },
	"random put by clients": func(j job, _, other client) work {
		return randomPutWork(j, other, func() client { return clients[j.Client](j.URL) })
	},
	"hand-over": func(_ job, c, other client) work {
		var releasing sync.WaitGroup
		release, granted := c.lock("name"), make(chan func(), 1)
		return work{
			before: func(_, n int) {
				releasing.Wait()
				go func() { granted <- []client{other, c}[n%2].lock("name") }()
				time.Sleep(hold)
				check(len(granted) == 0, "a lock has two holders")
			},
			call: func(int, int) {
				releasing.Add(1)
				go func(release func()) {
					defer releasing.Done()
					release()
				}(release)
				release = <-granted
			},
		}
	},
	"beside waits": func(j job, c, other client) work {
		w, waits := lockWork(j, c, other, newNames), 0
		w.beside = func() {
			waits++
			go waitForHolder(c, other, "held/"+prefix+strconv.Itoa(waits))
		}
		return w
	},
	"beside 2 MiB": func(j job, c, other client) work {
		w, n := transactionWork(j, c, other), 0
		w.beside = func() {
			n++
			value := strings.Repeat("v", largeValueLength-len(padding)) + valueAt(n)
			c.put("large", value)
			check(c.get("large").value == value, "a key lacks its large value")
		}
		return w
	},
}
