//go:build !amd64

package topicmath

var scatters = false

// expandAVX512 is never called, since scatters is false.
func expandAVX512(_, _ *float32, _ int, _ *[2]uint32) uint32 { return 0 }

// expandCodesAVX512 is never called either.
func expandCodesAVX512(_ *float32, _, _ *byte, _ int, _ *[2]uint32) {}
