package coltype

import (
	"hash/crc32"
	"maps"
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
)

// DailyLabels sums the labels of each date, to test whether the day of the month affects the label, as paydays may. If
// it does not, its 31 categories would only add noise to a model. The sums are integers, so they give the same result
// in any order of merging.
type DailyLabels map[int64]dayTotal

type dayTotal struct{ rows, sum int64 }

// calendarDays is the period of 28 years after which dates and weekdays repeat. It bounds the size of DailyLabels.
const calendarDays = 10227

// Add counts n rows with a time, in seconds since 1970, and a numeric label.
func (d DailyLabels) Add(seconds int64, label float64, n int64) {
	// The bits of a float grow like its logarithm, so this is nearly log(1 + |label|) in fixed point.
	size := int64(math.Float32bits(float32(1+math.Abs(label))) - math.Float32bits(1))
	if label < 0 {
		size = -size
	}
	day := cell.FloorDiv(seconds, cell.SecondsPerDay)
	day -= cell.FloorDiv(day, calendarDays) * calendarDays
	n = min(n, 1<<20) // so that the sum does not overflow
	d[day] = dayTotal{d[day].rows + n, d[day].sum + n*size}
}

// ClassNumber hashes a class name to a number in [0, 1), to serve as its label in DailyLabels. The mean of these
// numbers changes when the proportions of the classes do.
func ClassNumber(name []byte) float64 { return float64(crc32.ChecksumIEEE(name)) / (1 << 32) }

// Merge adds the sums of e.
func (d DailyLabels) Merge(e DailyLabels) {
	for day, t := range e {
		d[day] = dayTotal{d[day].rows + t.rows, d[day].sum + t.sum}
	}
}

// Code encodes or decodes d.
func (d DailyLabels) Code(c *stats.Codec) {
	stats.CodeMap(c, d, c.Count, func(t dayTotal) dayTotal {
		t.rows = c.Positive(t.rows)
		stats.CodeInts(c, &t.sum)
		return t
	})
}

// DayMatters reports whether the labels differ between the days of the month, by an analysis of variance. Each date is
// one observation, since the rows of a date are not independent: they share conditions such as the weather.
func (d DailyLabels) DayMatters() bool {
	const (
		leastDates = 85 // three months
		// leastF is the threshold of the F statistic. A feature improves predictions from about 2 on, but neighboring
		// dates are correlated, so chance reaches that value more often.
		leastF = 3
		// leastShare is the share of the labels' variance that the effect must explain. Without it, any tiny effect
		// would be significant for labels without noise.
		leastShare = 1e-4
	)
	if len(d) < leastDates {
		return false
	}
	dates := slices.Sorted(maps.Keys(d))
	means := buffer.Map(dates, func(date int64) float64 { return float64(d[date].sum) / float64(d[date].rows) })
	residuals := d.residuals(dates, means)
	centerGroups(means, dates, cell.Weekday)
	total := sumOfSquares(residuals)
	days := centerGroups(residuals, dates, cell.Day)
	within := sumOfSquares(residuals)
	return days > 1 && total-within > leastShare*sumOfSquares(means) &&
		(total-within)/float64(days-1) > leastF*within/float64(len(dates)-days)
}

// residuals returns the mean label of each date, minus the 31-day moving average and the effect of its weekday. They
// are clipped, so that one holiday is not mistaken for an effect of that day in every month.
func (d DailyLabels) residuals(dates []int64, means []float64) []float64 {
	residuals := make([]float64, len(dates))
	for i, date := range dates {
		var around dayTotal
		for day := date - 15; day <= date+15; day++ {
			around = dayTotal{around.rows + d[day].rows, around.sum + d[day].sum}
		}
		residuals[i] = means[i] - float64(around.sum)/float64(around.rows)
	}
	centerGroups(residuals, dates, cell.Weekday)
	limit := 0.0
	for _, r := range residuals {
		limit += 3 * math.Abs(r) / float64(len(dates))
	}
	for i, r := range residuals {
		residuals[i] = min(max(r, -limit), limit)
	}
	return residuals
}

// centerGroups groups the values by a part of their dates, such as the weekday, and subtracts each group's mean. It
// returns the number of groups.
func centerGroups(values []float64, dates []int64, part cell.TimePart) (groups int) {
	sums, sizes := map[int]float64{}, map[int]float64{}
	for i, date := range dates {
		group := cell.UnixDay(date).Part(part)
		sums[group] += values[i]
		sizes[group]++
	}
	for i, date := range dates {
		group := cell.UnixDay(date).Part(part)
		values[i] -= sums[group] / sizes[group]
	}
	return len(sizes)
}

func sumOfSquares(values []float64) (sum float64) {
	for _, x := range values {
		sum += float64(x * x)
	}
	return sum
}
