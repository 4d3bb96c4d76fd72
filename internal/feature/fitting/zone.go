package fitting

import (
	"math/bits"
	"slices"
	"time"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/zone"
)

// changingZones are time zones with daylight saving time, one for each set of rules, the most populous first. Text has
// offsets but no zone names, so its zone is inferred from these. The encoding has room for 62.
var changingZones = []string{
	"America/New_York", "Europe/Berlin", "America/Chicago", "America/Los_Angeles", "Europe/London", "America/Denver",
	"Europe/Athens", "Australia/Sydney", "America/Sao_Paulo", "America/Mexico_City", "Pacific/Auckland", "America/Halifax",
	"America/Santiago", "Australia/Adelaide", "America/Anchorage", "Europe/Moscow", "Europe/Istanbul", "Asia/Jerusalem",
	"Africa/Cairo", "Asia/Tehran", "Africa/Casablanca", "America/St_Johns", "America/Havana", "America/Asuncion",
	"Asia/Beirut", "Atlantic/Azores",
}

// timeRangeStats holds the range and the time zone of a datetime column.
type timeRangeStats struct {
	seconds  stats.IntRange // since 1970, on the local clock
	offsets  stats.IntRange // from UTC, of the datetimes that have a zone
	name     string         // the zone in the schemas, if all agree
	excluded uint64         // a bit for each of changingZones that some row does not agree with
}

func (f *timeRangeStats) add(in *profile.Counter, column int) {
	batch := timeRangeStats{name: in.Batch.Columns[column].Zone, excluded: f.excluded}
	if batch.name != "" && zone.Load(batch.name) == nil {
		batch.name = ""
	}
	candidates := feature.LoadZones(changingZones)
	t := in.Times(column)
	for row, state := range t.States {
		if state == feature.CellPresent && !in.Bad[row] {
			batch.see(t.Values[row], candidates)
		}
	}
	f.merge(&batch)
}

func (f *timeRangeStats) see(m cell.Time, candidates []*time.Location) {
	f.seconds.Add(m.Seconds(), 1)
	if m.Notation == cell.WallClock {
		return
	}
	f.offsets.Add(int64(m.Offset), 1)
	for left := ^f.excluded & (1<<len(candidates) - 1); left != 0; left &= left - 1 {
		if i := bits.TrailingZeros64(left); m.Notation == cell.InUTC || !m.IsIn(candidates[i]) {
			f.excluded |= 1 << i
		}
	}
}

func (f *timeRangeStats) merge(g *timeRangeStats) {
	f.seconds.Merge(g.seconds)
	if g.offsets.Count == 0 {
		return
	}
	if f.offsets.Count == 0 {
		f.name = g.name
	} else if f.name != g.name {
		f.name = ""
	}
	f.offsets.Merge(g.offsets)
	f.excluded |= g.excluded
}

// zones returns the zones that all times agree with, the likeliest first. There are none if the
// times name no zone, or are from several.
func (f *timeRangeStats) zones() (names []string) {
	switch {
	case f.offsets.Count == 0:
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
	case f.offsets.Min != f.offsets.Max:
		return names
	case f.offsets.Min == 0: // far more data is in UTC than in London
		return slices.Insert(names, 0, zone.Fixed(0))
	}
	return append(names, zone.Fixed(int(f.offsets.Min)))
}

func (f *timeRangeStats) code(c *stats.Codec) {
	c.Counts(&f.seconds.Count)
	if f.seconds.Count == 0 {
		return
	}
	f.seconds.CodeBounds(c)
	f.offsets.CodeBounds(c)
	c.Counts(&f.offsets.Count)
	f.name = c.Text(f.name)
	f.excluded = uint64(c.Count(int64(f.excluded)))
}

// earlierZones returns the time zones of a warm start's earlier model, whose weights are for those local hours. If it
// ignores zones, it has read typed datetimes in UTC.
func (c *planCompiler) earlierZones(earlier *feature.Config) (zones map[string][]string) {
	for _, name := range earlier.Needs() {
		if known := earlier.Zones[name]; known != nil {
			zones = with(zones, name, known)
		} else if earlier.ParseOptions().IgnoresZones && c.spec.Kinds[name] == cell.AsTime {
			zones = with(zones, name, []string{zone.Fixed(0)})
		}
	}
	return zones
}
