//go:build !amd64

package boost

func simdQuantize([]sums, []derivatives, *quantizer) int            { return 0 }
func simdGather(_, _ []uint64, _ []uint16, _ int) int               { return 0 }
func simdAccumulate([]sums, []int, []uint64, []sums, int) int       { return 0 }
func simdPartition(_, _ []uint16, _ []uint8, _ []uint32) (int, int) { return 0, 0 }
func simdAdd(_, _, _ []int64) int                                   { return 0 }
func simdSubtract(_, _ []int64) int                                 { return 0 }

func simdDerive(fusedLoss, []derivatives, []float64, []float32, []float32, *laneSums) int { return 0 }

func simdGatherFour([]wordChunk, int, []uint64, []uint16, int) int { return 0 }

func prefetch([]uint64, []uint16, int) {}

func simdSkip([]sums, *sums, *gainTest) int { return 0 }

func simdDescribe([]sums) (n int, present, gradients, packed uint64) { return 0, 0, 0, 0 }
