//go:build !amd64 && !arm64

package topicmath

// These are never called, since useSIMD is false.

func expectSIMD(_, _, _ *float32, _ *uint32, _, _ *float32, _, _ int, _ *float32, _ *[4]float32) {}
func scatterSIMD(_ *float32, _ *uint32, _, _ *float32, _, _ int)                                 {}
func gatherSIMD(_, _ *float32, _ *uint32, _ *float32, _, _ int)                                  {}
func prefetchSIMD(_ *float32, _ *uint32, _, _ int)                                               {}
func blendSIMD(_, _, _ *float32, _ int, _ *[3]float32)                                           {}
func assignSIMD(_, _, _, _, _, _ *float32, _, _ int)                                             {}
func packSIMD(_, _ *float32, _, _ *uint32, _, _, _ int, _ *float32)                              {}
func unpackSIMD(_, _ *float32, _, _ *uint32, _ *float32, _, _, _ int, _ *float32)                {}
func sweepSIMD(_, _, _, _ *float32, _, _ int, _ *[2][8]float32)                                  {}
func roundSIMD(_, _ *float32, _ *uint32, _ int, _ *float32, _ *uint32) int                       { return 0 }
