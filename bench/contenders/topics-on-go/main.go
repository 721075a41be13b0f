// The driver of the topics of `bench client` for Go: `PROGRAM JOB`. bench/cases/client/client-drivers.ts has the protocol, and
// ../topic-work.ts explains the work. It has its own module, since CI compiles on-go, and older releases lack topics.
package main

import (
	"encoding/binary"
	"encoding/json"
	"log"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	probeTime = 200 * time.Millisecond
	lossTime  = 15 * time.Second
)

type job struct {
	Client                                   string
	PublishAt, SubscribeAt                   []string
	Publishers, Subscriptions, Bytes, PaceMs int
}

type message struct {
	missing   atomic.Int64
	delivered chan struct{}
}

type work struct {
	job
	publishing []client
	// Each *message, by the number in its first four bytes.
	undelivered sync.Map
	lastNumber  atomic.Uint32
	gaps        atomic.Int64
}

func (j job) subscribers() int { return len(j.SubscribeAt) * j.Subscriptions }

func prepare(j job) *work {
	w, connect := &work{job: j}, clients[j.Client]
	for _, url := range j.SubscribeAt {
		c := connect(url)
		for range j.Subscriptions {
			c.subscribe(w.onData, func() { w.gaps.Add(1) })
		}
	}
	for _, url := range j.PublishAt {
		c := connect(url)
		w.publishing = append(w.publishing, c)
		for isDelivered := false; !isDelivered; {
			select {
			case <-w.publish(c):
				isDelivered = true
			case <-time.After(probeTime):
			}
		}
	}
	return w
}

func (w *work) onData(data []byte) {
	if len(w.PublishAt) == 0 {
		return
	}
	check(len(data) == w.Bytes, "a message has a wrong size")
	number := binary.BigEndian.Uint32(data)
	found, isUndelivered := w.undelivered.Load(number)
	check(isUndelivered, "a message was delivered too often")
	if m := found.(*message); m.missing.Add(-1) == 0 {
		w.undelivered.Delete(number)
		close(m.delivered)
	}
}

// publish returns a channel that closes when all subscribers have the message.
func (w *work) publish(c client) <-chan struct{} {
	number, data, m := w.lastNumber.Add(1), make([]byte, w.Bytes), &message{delivered: make(chan struct{})}
	binary.BigEndian.PutUint32(data, number)
	m.missing.Store(int64(w.subscribers()))
	w.undelivered.Store(number, m)
	c.publish(data)
	return m.delivered
}

func (w *work) measure(seconds float64) map[string]float64 {
	var mutex sync.Mutex
	var latencies []time.Duration
	timeDelivery := func(c client) {
		before := time.Now()
		<-w.publish(c)
		latency := time.Since(before)
		mutex.Lock()
		defer mutex.Unlock()
		latencies = append(latencies, latency)
	}
	var running sync.WaitGroup
	start := func(run func()) {
		running.Add(1)
		go func() {
			defer running.Done()
			run()
		}()
	}
	started, cpuBefore, gapsBefore := time.Now(), cpuTime(), w.gaps.Load()
	defer time.AfterFunc(time.Duration(seconds*float64(time.Second))+lossTime, func() {
		log.Fatalf("the work was not done: a message was lost, after %d gaps", w.gaps.Load()-gapsBefore)
	}).Stop()
	for publisher := range w.Publishers {
		c := w.publishing[publisher%len(w.publishing)]
		start(func() {
			for sent := 1; sent == 1 || time.Since(started).Seconds() < seconds; sent++ {
				if w.PaceMs == 0 {
					timeDelivery(c)
					continue
				}
				start(func() { timeDelivery(c) })
				time.Sleep(time.Duration(sent*w.PaceMs)*time.Millisecond - time.Since(started))
			}
		})
	}
	running.Wait()
	elapsed, cpu := time.Since(started), cpuTime()-cpuBefore
	slices.Sort(latencies)
	messages, deliveries := float64(len(latencies)), float64(len(latencies)*w.subscribers())
	return map[string]float64{
		"messages":   messages,
		"deliveries": deliveries,
		"gaps":       float64(w.gaps.Load() - gapsBefore),
		"perSecond":  messages / elapsed.Seconds(),
		"p50Ms":      latencies[len(latencies)/2].Seconds() * 1e3,
		"p99Ms":      latencies[len(latencies)*99/100].Seconds() * 1e3,
		"cpuUs":      cpu.Seconds() * 1e6 / deliveries,
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	exitOn(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func check(isSo bool, problem string) {
	if !isSo {
		log.Fatal("the work was not done: ", problem)
	}
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	exitOn(err)
	return value
}

func main() {
	var j job
	exitOn(json.Unmarshal([]byte(os.Args[1]), &j))
	w, samples := prepare(j), json.NewEncoder(os.Stdout)
	exitOn(samples.Encode(struct{}{}))
	for rounds := json.NewDecoder(os.Stdin); rounds.More(); {
		var seconds float64
		exitOn(rounds.Decode(&seconds))
		exitOn(samples.Encode(w.measure(seconds)))
	}
}
