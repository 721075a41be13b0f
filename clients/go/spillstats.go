package hedgerow

import (
	"time"

	pb "hedgerow/hedgerowv1"
)

// SpillStats is the result of [SpillStore.Stats]. "Local" is the node that has created the store.
type SpillStats struct {
	// Number of the records, and their total size.
	Records, Bytes int64
	// The four tiers, in the order in which they are filled.
	LocalMemory, LocalDisk, RemoteMemory, RemoteDisk TierStats
	// Number of records on nodes that are known to be gone, or not to respond. Reading may reveal more.
	Lost, OutOfReach int64
	// Bytes of local memory and disk that the store uses.
	MemoryUsed, DiskUsed int64
	// The store's limits, including defaults.
	Limits SpillLimits
	// Number of the writers and reads that are in progress at the store's node.
	References int
}

// TierStats counts the records of a spill store in one tier.
type TierStats struct {
	Segments, Records, Bytes int64
}

// SpillLimits has the values of the options [MemoryBytes], [DiskBytes] and [Expiry].
type SpillLimits struct {
	MemoryBytes, DiskBytes int64
	Expiry                 time.Duration
}

// RecordRange is a range of a spill store's indices. It includes From, and excludes To.
type RecordRange struct {
	From, To int64
}

func spillStatsOf(s *pb.SpillStatus) SpillStats {
	limits := s.GetLimits()
	return SpillStats{
		Records: int64(s.GetRecords()), Bytes: int64(s.GetBytes()),
		LocalMemory: tierStatsOf(s.GetLocalMemory()), LocalDisk: tierStatsOf(s.GetLocalDisk()),
		RemoteMemory: tierStatsOf(s.GetRemoteMemory()), RemoteDisk: tierStatsOf(s.GetRemoteDisk()),
		Lost: int64(s.GetLost()), OutOfReach: int64(s.GetOutOfReach()),
		MemoryUsed: int64(s.GetMemoryUsed()), DiskUsed: int64(s.GetDiskUsed()),
		Limits:     SpillLimits{int64(limits.GetMemoryBytes()), int64(limits.GetDiskBytes()), limits.GetExpiry().AsDuration()},
		References: int(s.GetReferences()),
	}
}

func tierStatsOf(tier *pb.SpillTier) TierStats {
	return TierStats{Segments: int64(tier.GetSegments()), Records: int64(tier.GetRecords()), Bytes: int64(tier.GetBytes())}
}
