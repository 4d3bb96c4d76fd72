package convert

import (
	"bytes"
	"math"

	"parley/internal/feature"
	"parley/internal/table"
)

// zone is what a time says about its time zone.
type zone uint8

const (
	noZone zone = iota
	utc
	offset // any other
)

// clock is a time of a column, with what feature.Reading.Time leaves out of it.
type clock struct {
	micros int64 // since 1970, whatever the zone
	zone   zone
	hours  bool // there is a time of day, be it midnight
	fine   bool // it is finer than a microsecond
}

// clockOf reads a cell as a time.
func clockOf(cell []byte, r feature.Reading) (c clock, ok bool) {
	seconds, ok := r.Time(cell)
	if !ok || seconds < math.MinInt64/1_000_000 || seconds >= math.MaxInt64/1_000_000 {
		return c, false
	}
	c.micros = seconds * 1_000_000
	colon := bytes.IndexByte(cell, ':')
	if colon < 0 {
		return c, true
	}
	c.hours = true
	behind := cell[colon:]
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
func zoneOf(text []byte) zone {
	i := 0
	for i < len(text) && (text[i]-'0' <= 9 || text[i] == ':' || text[i] == '.' || text[i] == ',') {
		i++
	}
	if text = text[i:]; len(text) == 0 {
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

// isLocal reports whether the times of a column with a zone, as table.Column has it, are shown by
// another clock than that of UTC.
func isLocal(zone string) bool { return zone != "" && zone != table.WallClock && zone != "UTC" }

// localize writes such times with their offsets, so that a text keeps the hour that training reads.
func localize(c *table.Column, rows int) {
	var text []byte
	for row := range rows {
		start := len(text)
		if !c.IsMissing(row) {
			text = append(text, feature.LocalTime(c.Cell(row), c.Zone)...)
		}
		c.Start[row], c.End[row] = uint32(start), uint32(len(text))
	}
	c.Text = text
}
