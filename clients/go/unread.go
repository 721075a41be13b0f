package hedgerow

import (
	"container/heap"

	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum bytes of all unread responses of a client. A collected heap takes up to twice its live bytes.
	maxUnreadBytes = 24 << 20
	// Memory of a decoded response, of an entry and of a topic's message, beyond their encoded bytes.
	unreadResponseOverhead = 256
	unreadEntryOverhead    = 256
	unreadMessageOverhead  = 64
	// Memory of one item's reference to a response. Thousands of items may share a small response.
	unreadItemOverhead = 16
)

// unreadResponse is a response of a feed that some consumers have not taken yet.
type unreadResponse struct {
	response *pb.WatchFeedResponse
	// Rises in the order of arrival.
	number uint64
	bytes  int
	// Number of items that have it in their queues.
	readers int
}

// unreadResponses counts the unread responses of a client's items. All methods require Client.feedMu.
type unreadResponses struct {
	// A shared response counts once.
	bytes      int
	lastNumber uint64
	items      itemHeap
}

func (u *unreadResponses) newResponse(response *pb.WatchFeedResponse) *unreadResponse {
	entries := len(response.GetPrefix().GetEntries())
	if response.GetLog().GetEntry() != nil {
		entries = 1
	}
	overhead := unreadResponseOverhead + entries*unreadEntryOverhead + len(response.GetTopic().GetData())*unreadMessageOverhead
	u.lastNumber++
	return &unreadResponse{response: response, number: u.lastNumber, bytes: proto.Size(response) + overhead}
}

func (u *unreadResponses) push(item *feedItem, unread *unreadResponse) {
	if unread.readers++; unread.readers == 1 {
		u.bytes += unread.bytes
	}
	u.bytes += unreadItemOverhead
	item.unread, item.unreadBytes = append(item.unread, unread), item.unreadBytes+unread.bytes
	if len(item.unread) == 1 {
		heap.Push(&u.items, item)
	}
}

// pop takes the oldest unread response of an item, which must have one.
func (u *unreadResponses) pop(item *feedItem) *pb.WatchFeedResponse {
	oldest := item.unread[0]
	if len(item.unread) == 1 {
		u.drop(item)
		return oldest.response
	}
	u.release(oldest)
	item.unread[0], item.unread, item.unreadBytes = nil, item.unread[1:], item.unreadBytes-oldest.bytes
	heap.Fix(&u.items, item.heapIndex)
	return oldest.response
}

// drop forgets all unread responses of an item.
func (u *unreadResponses) drop(item *feedItem) {
	if len(item.unread) == 0 {
		return
	}
	heap.Remove(&u.items, item.heapIndex)
	for _, unread := range item.unread {
		u.release(unread)
	}
	item.unread, item.unreadBytes = nil, 0
}

func (u *unreadResponses) release(unread *unreadResponse) {
	u.bytes -= unreadItemOverhead
	if unread.readers--; unread.readers == 0 {
		u.bytes -= unread.bytes
	}
}

// oldestItem returns an item that has the oldest unread response. There must be one.
func (u *unreadResponses) oldestItem() *feedItem { return u.items[0] }

// itemHeap has the items with unread responses, ordered by their oldest. It implements heap.Interface.
type itemHeap []*feedItem

func (h itemHeap) Len() int { return len(h) }

func (h itemHeap) Less(i, j int) bool { return h[i].unread[0].number < h[j].unread[0].number }

func (h itemHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex, h[j].heapIndex = i, j
}

func (h *itemHeap) Push(item any) {
	item.(*feedItem).heapIndex = len(*h)
	*h = append(*h, item.(*feedItem))
}

func (h *itemHeap) Pop() any {
	last := len(*h) - 1
	item := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return item
}
