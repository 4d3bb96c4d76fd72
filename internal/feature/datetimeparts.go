package feature

import (
	"math"
	"slices"
	"strconv"

	"parley/internal/compat"
)

// clockParts are the parts of a time that tell something of other times.
var clockParts = []struct {
	name string
	part timePart
}{{"hour", partHour}, {"weekday", partWeekday}, {"month", partMonth}}

// datetimePartCounts counts the hours, weekdays and months of a datetime column.
type datetimePartCounts struct {
	counts      [3][maxClock]int64 // of clockParts, by value
	without     int64              // rows without a time
	present     int64
	first, last int64       // in seconds since 1970
	days        momentStats // for the trend
}

func (c *datetimePartCounts) add(in *batchParser, column int) {
	t := in.time(column)
	for row, state := range t.states {
		switch n := in.counts.of(row); {
		case in.bad[row]:
		case state != present:
			c.without += n
		default:
			m := t.values[row]
			c.see(m.seconds(), m.seconds())
			c.present += n
			c.days.add(days(m.seconds()), n, true)
			for i, p := range clockParts {
				c.counts[i][m.part(p.part)] += n
			}
		}
	}
}

// see notes that there are times from first to last.
func (c *datetimePartCounts) see(first, last int64) {
	if c.present == 0 {
		c.first, c.last = first, last
	}
	c.first, c.last = min(c.first, first), max(c.last, last)
}

// seconds returns the time since 1970 of a moment, whatever its zone.
func (m localTime) seconds() int64 {
	return dayOf(int64(m.year), int64(m.month), int64(m.day))*secondsOfDay + int64(m.hour)*3600 + int64(m.minute)*60 + int64(m.second)
}

func (c *datetimePartCounts) merge(d *datetimePartCounts) {
	if d.present > 0 {
		c.see(d.first, d.last)
	}
	c.present, c.without = c.present+d.present, c.without+d.without
	c.days.merge(&d.days)
	for i := range c.counts {
		for v, n := range d.counts[i] {
			c.counts[i][v] += n
		}
	}
}

// ClockParts returns the parts of times that are worth a feature: the hour if some are not
// at midnight, and the weekday, the month and the trend if the times go over enough days.
func ClockParts(first, last int64, clock bool) (parts []string) {
	const day = secondsOfDay
	if clock {
		parts = append(parts, "hour")
	}
	if last-first >= 6*day {
		parts = append(parts, "weekday")
	}
	if last-first >= 330*day {
		parts = append(parts, "month")
	}
	if hasTrend(last-first, parts) {
		parts = append(parts, TrendPart)
	}
	return parts
}

// finish adds a feature for each part that tells something.
func (c *datetimePartCounts) finish(t *Transform, name string, stream bool) {
	parts := ClockParts(c.first, c.last, c.counts[0][0] < c.present)
	if stream && t.recipe.HashBits > 0 && !slices.Contains(parts, "weekday") { // its head is often shorter than a week
		parts = append(parts, "weekday")
	}
	for _, part := range parts {
		if part != TrendPart {
			t.addClock(c, name, part)
		} else if t.recipe.Rules.Has(compat.NumericTimes) {
			b := fittedFeature{Indicator: c.without > 0}
			b.set(c.days, true, t.recipe.Rules)
			t.recipe.Features, t.blocks = append(t.recipe.Features, trendOf(name)), append(t.blocks, b)
		}
	}
}

func (t *Transform) addClock(c *datetimePartCounts, name, word string) {
	var b fittedFeature
	if t.recipe.HashBits == 0 {
		d := newDictionary(maxClock + 1)
		for i, p := range clockParts {
			for v, n := range c.counts[i] {
				if p.name == word && n > 0 {
					d.add([]byte(strconv.Itoa(v)), n)
				}
			}
		}
		if c.without > 0 {
			d.add([]byte(missing), c.without)
		}
		b.choose(&d, 1, AutoMinCount)
	}
	t.recipe.Features = append(t.recipe.Features, featureSpec{Kind: category, Parts: []categorySource{{Name: name + "." + word, Column: name, Time: word}}, MinCount: AutoMinCount})
	t.blocks = append(t.blocks, b)
}

func (c *datetimePartCounts) encode(w *statsEncoder) {
	c.days.encode(w)
	w.count(c.present)
	w.count(c.without)
	w.float(float64(c.first))
	w.float(float64(c.last))
	for i := range c.counts {
		for _, n := range c.counts[i] {
			w.count(n)
		}
	}
}

func (c *datetimePartCounts) decode(r *statsDecoder) {
	c.days.decode(r)
	c.present, c.without = r.count(), r.count()
	first, last := r.float(), r.float()
	if !(math.Abs(first) < 1<<53) || !(math.Abs(last) < 1<<53) {
		r.failed = true
		return
	}
	c.first, c.last = int64(first), int64(last)
	for i := range c.counts {
		for v := range c.counts[i] {
			c.counts[i][v] = r.count()
		}
	}
}
