package main

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

const storeName = "bench"

// recordList holds the records of one pass. An error ends the program.
type recordList interface {
	write()
	read() tally
	// verifyStored checks that the server's memory has the records of one pass.
	verifyStored()
	clear()
}

var recordLists = map[string]func(job) recordList{
	"hedgerow": func(j job) recordList { return newSpillList(j) },
	"generated": func(j job) recordList {
		return generatedList{newSpillList(j), pb.NewHedgerowServiceClient(http.DefaultClient, j.URL)}
	},
	"redis": newRedisList,
}

// spillWork reads the records back once, also for the work of writing.
func spillWork(j job) work {
	list := recordLists[j.Client](j)
	read := func() { verify(list.read(), j.tallyOf(j.Count)) }
	list.write()
	list.verifyStored()
	read()
	if j.Work == "read" {
		return work{pass: read}
	}
	list.clear()
	return work{pass: list.write, after: func() { list.verifyStored(); list.clear() }}
}

type spillList struct {
	job
	// creator calls the node that has the store.
	creator, client *hedgerow.Client
	store           *hedgerow.SpillStore
}

func newSpillList(j job) *spillList {
	l := &spillList{job: j, creator: connectHedgerow(cmp.Or(j.StoreURL, j.URL)), client: connectHedgerow(j.URL)}
	l.open()
	return l
}

func (l *spillList) open() {
	created := must(l.creator.Spill(ctx, storeName, hedgerow.Expiry(time.Hour)))
	l.store = must(l.client.FindSpill(ctx, created.Handle()))
}

func (l *spillList) write() {
	record, writer := l.item(), l.store.Writer(ctx)
	for range l.Count {
		exitOn(writer.Append(record))
	}
	exitOn(writer.Close())
}

func (l *spillList) read() (t tally) {
	for record, err := range l.store.Records(ctx) {
		exitOn(err)
		t.add(len(record), record[0])
	}
	return t
}

func (l *spillList) verifyStored() {
	tier := must(l.store.Stats(ctx)).LocalMemory
	verify(int(tier.Records), l.Count)
	verify(int(tier.Bytes), l.Count*l.Bytes)
}

func (l *spillList) clear() {
	exitOn(l.store.Close())
	l.open()
}

// generatedList writes by SpillWrite. It builds its batch only once, so it never copies a record before the encoding.
type generatedList struct {
	*spillList
	service pb.HedgerowServiceClient
}

func (l generatedList) write() {
	stream := must(l.service.SpillWrite(ctx))
	exitOn(stream.Send(&pb.SpillWriteRequest{Name: storeName}))
	batch := &pb.SpillWriteRequest{Records: slices.Repeat([][]byte{l.item()}, l.Batch)}
	for range l.Count / l.Batch {
		exitOn(stream.Send(batch))
	}
	must(stream.CloseAndReceive())
}
