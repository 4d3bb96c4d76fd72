package fitting

import (
	"fmt"
	"math"

	"parley/internal/numeric/stats"
)

// roundingStats finds inputs whose values are large but close together, as Unix times and Julian days are. What they
// say is in their differences, and float32 would round these away. Values up to 1 may be codes for missing ones.
type roundingStats struct {
	least, most float64 // of the finite values above 1; 0 without any
	isRounded   bool    // float32 does not hold one of these
}

func (s *roundingStats) add(x float64) {
	if x > 1 && x <= math.MaxFloat32 {
		s.merge(&roundingStats{least: x, most: x, isRounded: float64(float32(x)) != x})
	}
}

func (s *roundingStats) merge(t *roundingStats) {
	if s.least == 0 || t.least != 0 && t.least < s.least {
		s.least = t.least
	}
	s.most = max(s.most, t.most)
	s.isRounded = s.isRounded || t.isRounded
}

func (s *roundingStats) code(c *stats.Codec) {
	s.least = c.Float(s.least)
	s.most = c.Float(s.most)
	s.isRounded = c.Flag(s.isRounded)
}

// fault says why a column must not arrive as float32, or returns "".
func (s *roundingStats) fault(column string) string {
	// From 2²⁴ on even whole numbers are rounded, and Unix times since 1990 are within a factor of 3.
	isClose := s.least >= 1<<24 && s.most < 3*s.least || s.least >= 1<<15 && s.most < 1.1*s.least
	if !s.isRounded || !isClose || s.least == s.most {
		return ""
	}
	_, exponent := math.Frexp(s.most)
	return fmt.Sprintf("column %s has large numbers that lie close together, such as %.15g, and float32 would "+
		"round them to multiples of %g: store them as integers without missing values, subtract an origin, or have "+
		"them standardized with data.features: [{numeric: %[1]s}]", column, s.most, math.Ldexp(1, exponent-24))
}
