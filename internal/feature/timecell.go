package feature

import (
	"time"

	"parley/internal/decimal"
	"parley/internal/table"
	"parley/internal/zone"
)

// Number parses a number in the notation r, under the current rules.
func (r Reading) Number(cell []byte) (float64, bool) {
	if r.isFormattedNumber() {
		return r.number(cell, false)
	}
	return decimal.Float64(cell)
}

// LocalTime converts the UTC text of a typed datetime to the named zone (see table.Column.Zone). It returns other texts
// unchanged.
func LocalTime(cell []byte, name string) []byte {
	if name == "" || name == table.WallClock {
		return cell
	}
	l := zone.Load(name)
	at, err := time.Parse(time.RFC3339Nano, string(cell))
	if l == nil || err != nil {
		return cell
	}
	// Offsets had seconds before standard time, which RFC 3339 cannot express. Shifting the clock keeps the instant.
	if at = at.In(l); zone.Offset(l, at.Unix())%60 != 0 {
		at = at.In(time.FixedZone("", zone.Offset(l, at.Unix())/60*60))
	}
	return at.AppendFormat(nil, time.RFC3339Nano)
}

// Time parses a datetime with readTime, and returns its seconds since 1970 on the local clock.
func (r Reading) Time(cell []byte) (seconds int64, ok bool) {
	m, ok := readTime(cell, r)
	if !ok {
		return 0, false
	}
	return m.seconds(), true
}
