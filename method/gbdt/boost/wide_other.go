//go:build !amd64

package boost

func wideQuantize([]sums, []derivatives, *quantizer) int            { return 0 }
func wideGather(_, _ []uint64, _ []uint16, _ int) int               { return 0 }
func wideAccumulate([]sums, []int, []uint64, []sums, int) int       { return 0 }
func widePartition(_, _ []uint16, _ []uint8, _ []uint32) (int, int) { return 0, 0 }
func wideAdd(_, _, _ []int64) int                                   { return 0 }
func wideSubtract(_, _ []int64) int                                 { return 0 }

func wideDerive(fusedLoss, []derivatives, []float64, []float32, []float32, *laneSums) int { return 0 }

func wideGatherFour([]wordChunk, int, []uint64, []uint16, int) int { return 0 }

func prefetch([]uint64, []uint16, int) {}

func wideSkip([]sums, *sums, *gainTest) int { return 0 }

func wideDescribe([]sums) (n int, present, gradients, packed uint64) { return 0, 0, 0, 0 }
