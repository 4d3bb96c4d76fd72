//go:build !amd64

package topicmath

var scatters = false

// expandAVX512 is never called, since scatters is false.
func expandAVX512(_, _ *float32, _ int, _ *[2]uint32) uint32 { return 0 }

// The kernels of compact rows are never called either.

func expandCodesAVX512(_ *float32, _, _ *byte, _ int, _ *[2]uint32) {}

func topicBitsAVX512(_ *float32, _ int, _ *[4]uint32) uint64 { return 0 }

func setCodesAVX512(_ *byte, _ *float32, _ int, _ *[3]uint32) uint32 { return 0 }
