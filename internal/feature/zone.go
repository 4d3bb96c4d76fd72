package feature

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
	"time"

	"parley/internal/compat"
	"parley/internal/table"
	"parley/internal/zone"
)

// The hour and the day that a model learns from are those of the local clock. So that an instant
// gives the same features in whatever zone it is written, a Transform keeps the zone of each
// column in the training data, and converts times from other zones to it (Rules 4).

// zoneNotation says how a datetime gives its time zone.
type zoneNotation uint8

const (
	wallClock zoneNotation = iota // not at all: it is never converted
	inUTC                         // by Z or UTC, or by being seconds since 1970
	byOffset
)

// instant returns the seconds from 1970 in UTC to a moment.
func (m localTime) instant() int64 { return m.seconds() - int64(m.offset) }

// in returns what the clock of a zone shows at the instant of m.
func (m localTime) in(l *time.Location) localTime {
	offset := zone.Offset(l, m.instant())
	local := ofUnix(m.instant() + int64(offset))
	local.stamp, local.offset = byOffset, int32(offset)
	return local
}

// isIn reports whether m has the offset that a zone has at that instant.
func (m localTime) isIn(l *time.Location) bool { return zone.Offset(l, m.instant()) == int(m.offset) }

// localize puts the times of a column on the clock of its file, and then on that of the training
// data. A time that agrees with one of the zones of the training data stays as it is.
func (t *datetimeCells) localize(c *table.Column, training []*time.Location) {
	var own *time.Location
	if c.Zone != "" {
		own = zone.Load(c.Zone)
	}
	for row, state := range t.states {
		m := &t.values[row]
		switch {
		case state != present:
			continue
		case c.Zone == table.WallClock:
			m.stamp = wallClock
		case own != nil:
			*m = m.in(own)
		}
		if m.stamp != wallClock && len(training) > 0 && !slices.ContainsFunc(training, m.isIn) {
			*m = m.in(training[0])
		}
	}
}

// changingZones are zones whose offset changes, one for each set of rules, the more populous
// first. Texts have offsets and no names of zones, so their zone is looked for among these.
// There are at most 62.
var changingZones = []string{
	"America/New_York", "Europe/Berlin", "America/Chicago", "America/Los_Angeles", "Europe/London", "America/Denver",
	"Europe/Athens", "Australia/Sydney", "America/Sao_Paulo", "America/Mexico_City", "Pacific/Auckland", "America/Halifax",
	"America/Santiago", "Australia/Adelaide", "America/Anchorage", "Europe/Moscow", "Europe/Istanbul", "Asia/Jerusalem",
	"Africa/Cairo", "Asia/Tehran", "Africa/Casablanca", "America/St_Johns", "America/Havana", "America/Asuncion",
	"Asia/Beirut", "Atlantic/Azores",
}

// timeRangeStats holds the range and the time zone of a datetime column.
type timeRangeStats struct {
	rows        int64
	first, last int64 // in seconds since 1970, on the local clock

	zoned       int64  // rows that name a zone
	least, most int64  // of their offsets
	name        string // of the zone that the schemas give all of them; empty if there is none
	excluded    uint64 // a bit for each of changingZones that some row does not agree with
}

func (f *timeRangeStats) add(in *batchParser, column int) {
	batch := timeRangeStats{name: in.b.Columns[column].Zone, excluded: f.excluded}
	if batch.name != "" && zone.Load(batch.name) == nil {
		batch.name = ""
	}
	candidates := loadZones(changingZones)
	t := in.time(column)
	for row, state := range t.states {
		if state == present && !in.bad[row] {
			batch.see(t.values[row], candidates)
		}
	}
	f.merge(&batch)
}

func (f *timeRangeStats) see(m localTime, candidates []*time.Location) {
	f.widen(1, m.seconds(), m.seconds())
	if m.stamp == wallClock {
		return
	}
	f.widenOffsets(1, int64(m.offset), int64(m.offset))
	for left := ^f.excluded & (1<<len(candidates) - 1); left != 0; left &= left - 1 {
		if i := bits.TrailingZeros64(left); m.stamp == inUTC || !m.isIn(candidates[i]) {
			f.excluded |= 1 << i
		}
	}
}

func (f *timeRangeStats) widen(rows, first, last int64) {
	if f.rows == 0 {
		f.first, f.last = first, last
	}
	f.rows, f.first, f.last = f.rows+rows, min(f.first, first), max(f.last, last)
}

func (f *timeRangeStats) widenOffsets(rows, least, most int64) {
	if f.zoned == 0 {
		f.least, f.most = least, most
	}
	f.zoned, f.least, f.most = f.zoned+rows, min(f.least, least), max(f.most, most)
}

func (f *timeRangeStats) merge(g *timeRangeStats) {
	if g.rows > 0 {
		f.widen(g.rows, g.first, g.last)
	}
	if g.zoned == 0 {
		return
	}
	if f.zoned == 0 {
		f.name = g.name
	} else if f.name != g.name {
		f.name = ""
	}
	f.widenOffsets(g.zoned, g.least, g.most)
	f.excluded |= g.excluded
}

// zones returns the zones that all times agree with, the likeliest first. There are none if the
// times name no zone, or are from several.
func (f *timeRangeStats) zones() (names []string) {
	switch {
	case f.zoned == 0:
		return nil
	case f.name != "":
		return []string{f.name}
	}
	for i, name := range changingZones {
		if f.excluded&(1<<i) == 0 {
			names = append(names, name)
		}
	}
	switch {
	case f.least != f.most:
		return names
	case f.least == 0: // far more data is in UTC than in London
		return slices.Insert(names, 0, zone.Fixed(0))
	}
	return append(names, zone.Fixed(int(f.least)))
}

func (f *timeRangeStats) encode(w *statsEncoder) {
	if w.count(f.rows); f.rows == 0 {
		return
	}
	for _, x := range []int64{f.first, f.last, f.least, f.most} {
		w.float(float64(x))
	}
	w.count(f.zoned)
	w.text(f.name)
	w.count(int64(f.excluded))
}

func (f *timeRangeStats) decode(r *statsDecoder) {
	if f.rows = r.count(); f.rows == 0 {
		return
	}
	for _, to := range []*int64{&f.first, &f.last, &f.least, &f.most} {
		x := r.float()
		r.failed = r.failed || !(math.Abs(x) < 1<<53)
		*to = int64(x)
	}
	f.zoned, f.name, f.excluded = r.count(), r.text(), uint64(r.count())
}

// countTimes notes what the columns hold that were read as times.
func (f *Fit) countTimes(in *batchParser) {
	for i := range f.columns {
		if in.times[i].fresh && f.binding.Rules.Has(compat.TimeZones) {
			f.columns[i].times.add(in, i)
		}
	}
}

// earlierZones returns the zones of the model that a warm start continues, whose weights are for
// the hours of those clocks. Rules before version 4 read the times of typed files in UTC.
func (c *planCompiler) earlierZones(earlier *featureConfig) (zones map[string][]string) {
	for _, name := range earlier.needs() {
		if known := earlier.Zones[name]; known != nil {
			zones = with(zones, name, known)
		} else if !earlier.Rules.Has(compat.TimeZones) && c.spec.Kinds[name] == AsTime {
			zones = with(zones, name, []string{zone.Fixed(0)})
		}
	}
	return zones
}

// loadZones returns the zones of some names, nil for those that are not known.
func loadZones(names []string) []*time.Location {
	var all []*time.Location
	for _, name := range names {
		all = append(all, zone.Load(name))
	}
	return all
}

// checkZones reports a zone that is not known.
func (r *featureConfig) checkZones() error {
	for _, column := range sortedKeys(r.Zones) {
		if i := slices.Index(loadZones(r.Zones[column]), nil); i >= 0 {
			return fmt.Errorf("time zone %q of column %s is not known", r.Zones[column][i], column)
		}
	}
	return nil
}
