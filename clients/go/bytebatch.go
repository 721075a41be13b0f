package hedgerow

import (
	"encoding/binary"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum bytes of a batch's values and offsets together, unless it has only one item. Its whole request must fit into
	// the 1 MiB that nginx accepts by default.
	maxByteBatch = 1_000_000
	offsetBytes  = 4
)

// batchBuilder copies records or messages into a ByteBatch. Its zero value is empty.
type batchBuilder struct {
	values []byte
	// In the encoding of the wire. Empty without items.
	offsets []byte
}

func (b *batchBuilder) isEmpty() bool { return len(b.offsets) == 0 }

func (b *batchBuilder) count() uint64 { return uint64(max(len(b.offsets)/offsetBytes-1, 0)) }

// fits reports whether the item stays within maxByteBatch, or would be the only one.
func (b *batchBuilder) fits(item []byte) bool {
	return len(b.values)+len(b.offsets)+len(item)+offsetBytes <= maxByteBatch || b.isEmpty()
}

func (b *batchBuilder) add(item []byte) {
	if b.isEmpty() {
		b.offsets = binary.LittleEndian.AppendUint32(b.offsets, 0)
	}
	b.values = append(b.values, item...)
	b.offsets = binary.LittleEndian.AppendUint32(b.offsets, uint32(len(b.values)))
}

// wire returns nil without items. The result shares the builder's memory.
func (b *batchBuilder) wire() *pb.ByteBatch {
	if b.isEmpty() {
		return nil
	}
	return &pb.ByteBatch{Values: b.values, Offsets: b.offsets}
}

// reset keeps the memory for the next items.
func (b *batchBuilder) reset() { b.values, b.offsets = b.values[:0], b.offsets[:0] }

// decodeOffsets returns one more offset than a received batch has items. It fails unless they describe the values.
func decodeOffsets(batch *pb.ByteBatch) ([]int32, *Error) {
	encoded := batch.GetOffsets()
	offsets := make([]int32, max(len(encoded)/offsetBytes, 1))
	end, isRising := int32(0), true
	for i := range len(encoded) / offsetBytes {
		offset := int32(binary.LittleEndian.Uint32(encoded[i*offsetBytes:]))
		offsets[i], end, isRising = offset, offset, isRising && offset >= end
	}
	if !isRising || len(encoded)%offsetBytes != 0 || offsets[0] != 0 || int(end) != len(batch.GetValues()) {
		return nil, invalidResponseError("a batch with invalid offsets")
	}
	return offsets, nil
}

// itemAt returns a view without spare capacity, so an append to it cannot overwrite the next item.
func itemAt(values []byte, offsets []int32, i int) []byte {
	return values[offsets[i]:offsets[i+1]:offsets[i+1]]
}

func invalidResponseError(problem string) *Error {
	return newError(ErrInternal, nil, "the node has sent %s: check that no proxy changes its responses", problem)
}
