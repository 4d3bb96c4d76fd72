package convert

import (
	"bytes"
	"math"

	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// zoneKind says whether a datetime value has no time zone, UTC, or another offset.
type zoneKind uint8

const (
	noZone zoneKind = iota
	utc
	offset // any other
)

// parsedTime is a datetime cell, with the details that cell.Reading.Time drops.
type parsedTime struct {
	micros int64 // since 1970, whatever the zone
	zone   zoneKind
	hours  bool // there is a time of day, even if it is midnight
	fine   bool // it is finer than a microsecond
}

// parseTimeCell reads a cell as a time.
func parseTimeCell(text []byte, r cell.Reading) (c parsedTime, ok bool) {
	seconds, ok := r.Time(text)
	if !ok || seconds < math.MinInt64/1_000_000 || seconds >= math.MaxInt64/1_000_000 {
		return c, false
	}
	c.micros = seconds * 1_000_000
	colon := bytes.IndexByte(text, ':')
	if colon < 0 {
		return c, true
	}
	c.hours = true
	behind := text[colon:]
	if i := bytes.IndexFunc(behind, func(r rune) bool { return r == '.' || r == ',' }); i >= 0 {
		unit := int64(100_000)
		for _, d := range behind[i+1:] {
			if d-'0' > 9 {
				break
			}
			c.micros += int64(d-'0') * unit
			c.fine = c.fine || unit == 0 && d != '0'
			unit /= 10
		}
	}
	c.zone = zoneOf(behind)
	return c, true
}

// zoneOf returns the zone at the end of a time of day.
func zoneOf(text []byte) zoneKind {
	if text = bytes.TrimLeft(text, "0123456789:.,"); len(text) == 0 {
		return noZone
	}
	if i := bytes.IndexAny(text, "+-"); i >= 0 {
		if len(bytes.Trim(text[i+1:], "0:")) > 0 {
			return offset
		}
		return utc
	}
	text = bytes.ToLower(text)
	if bytes.HasSuffix(text, []byte("z")) || bytes.HasSuffix(text, []byte("utc")) || bytes.HasSuffix(text, []byte("gmt")) {
		return utc
	}
	return noZone
}

// isLocal reports whether a table.Column.Zone is a real time zone other than UTC.
func isLocal(zone string) bool { return zone != "" && zone != table.WallClock && zone != "UTC" }

// localize rewrites datetimes with their zone's offset, so that text keeps the local hour that training uses.
func localize(c *table.Column, rows int) {
	c.Rewrite(rows, func(dst []byte, row int) []byte { return append(dst, cell.LocalTime(c.Cell(row), c.Zone)...) })
}
