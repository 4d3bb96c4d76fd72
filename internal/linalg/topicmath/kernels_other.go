//go:build !amd64

package topicmath

// These are never called, since wide is false.

func expectAVX2(_, _, _ *float32, _ *uint32, _, _ *float32, _, _ int, _ *float32, _ *[4]float32) {}
func scatterAVX2(_ *float32, _ *uint32, _, _ *float32, _, _ int)                                 {}
func gatherAVX2(_, _ *float32, _ *uint32, _ *float32, _, _ int)                                  {}
func prefetchAVX2(_ *float32, _ *uint32, _, _ int)                                               {}
func blendAVX2(_, _, _ *float32, _ int, _ *[3]float32)                                           {}
func assignAVX2(_, _, _, _, _, _ *float32, _, _ int)                                             {}
func packAVX2(_, _ *float32, _, _ *uint32, _, _, _ int, _ *float32)                              {}
func unpackAVX2(_, _ *float32, _, _ *uint32, _ *float32, _, _, _ int, _ *float32)                {}
func sweepAVX2(_, _, _, _ *float32, _, _ int, _ *[2][8]float32)                                  {}
func roundAVX2(_, _ *float32, _ *uint32, _ int, _ *float32, _ *uint32) int                       { return 0 }
