package main

import (
	"slices"

	"github.com/redis/go-redis/v9"
)

// Larger commands, pipelines and buffers are not faster. Each page of LRANGE first walks the list, so small pages are slow.
const (
	recordsPerPush    = 1_000
	pushesPerPipeline = 100
	recordsPerPage    = 2_500
	pagesPerPipeline  = 40
	socketBufferBytes = 256 << 10
)

// redisList builds the arguments of its pushes only once.
type redisList struct {
	job
	client *redis.Client
	push   []any
}

func newRedisList(j job) recordList {
	options := must(redis.ParseURL(j.URL))
	options.ReadBufferSize, options.WriteBufferSize = socketBufferBytes, socketBufferBytes
	push := append([]any{"rpush", storeName}, slices.Repeat([]any{j.item()}, recordsPerPush)...)
	return redisList{j, redis.NewClient(options), push}
}

func (l redisList) write() {
	pipeline := l.client.Pipeline()
	for range l.Count / recordsPerPush {
		if pipeline.Do(ctx, l.push...); pipeline.Len() == pushesPerPipeline {
			must(pipeline.Exec(ctx))
		}
	}
	must(pipeline.Exec(ctx))
}

func (l redisList) read() (t tally) {
	pipeline := l.client.Pipeline()
	for first := 0; first < l.Count; {
		for ; first < l.Count && pipeline.Len() < pagesPerPipeline; first += recordsPerPage {
			pipeline.LRange(ctx, storeName, int64(first), int64(first+recordsPerPage-1))
		}
		for _, page := range must(pipeline.Exec(ctx)) {
			for _, record := range page.(*redis.StringSliceCmd).Val() {
				t.add(len(record), record[0])
			}
		}
	}
	return t
}

func (l redisList) verifyStored() { verify(int(must(l.client.LLen(ctx, storeName).Result())), l.Count) }

func (l redisList) clear() { exitOn(l.client.Del(ctx, storeName).Err()) }
