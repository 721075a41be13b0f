// The live updates of DRIVER.md.
package main

import (
	"context"
	"iter"
	"strings"
	"sync"

	"hedgerow"
)

// By label: the channel that is closed when the consumer wakes.
var wakings sync.Map

func waking(label string) chan struct{} {
	channel, _ := wakings.LoadOrStore(label, make(chan struct{}))
	return channel.(chan struct{})
}

func (r request) take(value string) {
	report(event{"event": "element", "label": r.Label, "value": strings.TrimRight(value, " ")})
	if r.Sleeps {
		<-waking(r.Label)
	}
}

func consume[Element any](elements iter.Seq2[Element, error], take func(Element)) error {
	for element, err := range elements {
		if err != nil {
			return err
		}
		take(element)
	}
	return nil
}

func watchKey(ctx context.Context, cluster *hedgerow.Client, r request) error {
	return consume(cluster.WatchFrom(ctx, r.Key, ""), func(entry hedgerow.Entry) { r.take(entry.Value) })
}

func watchPrefix(ctx context.Context, cluster *hedgerow.Client, r request) error {
	return consume(cluster.WatchPrefix(ctx, r.Key, ""), func(batch hedgerow.Batch) {
		for _, entry := range batch.Entries {
			r.take(entry.Value)
		}
	})
}

func mirror(ctx context.Context, cluster *hedgerow.Client, r request) error {
	onChange := func(changes []hedgerow.Change) {
		for _, change := range changes {
			r.take(change.Entry.Value)
		}
	}
	_, err := cluster.Mirror(ctx, r.Key, hedgerow.InBackground(), hedgerow.OnChange(onChange))
	return err
}

func subscribe(ctx context.Context, cluster *hedgerow.Client, r request) error {
	subscription, err := cluster.Subscribe(ctx, r.Key)
	if err != nil {
		return err
	}
	defer subscription.Close()
	r.take("subscribed")
	return consume(subscription.Messages(), func(message hedgerow.TopicMessage) {
		if message.Gap {
			r.take("gap")
		} else {
			r.take(string(message.Data))
		}
	})
}

func publish(ctx context.Context, cluster *hedgerow.Client, r request) error {
	return cluster.Publish(ctx, r.Key, []byte(r.Value))
}

func wake(_ context.Context, _ *hedgerow.Client, r request) error {
	close(waking(r.Label))
	return nil
}

func init() {
	liveUpdates = map[string]func(context.Context, *hedgerow.Client, request) error{
		"WatchKey": watchKey, "WatchPrefix": watchPrefix, "Mirror": mirror, "Subscribe": subscribe, "Publish": publish, "Wake": wake,
	}
}
