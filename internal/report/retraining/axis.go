package retraining

// This file places the models on the horizontal axis of the charts.

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/artifact/versions"
	"parley/internal/parse/cell"
	"parley/internal/report/chart"
	"parley/internal/storage/partition"
)

// axis is the horizontal axis.
type axis struct {
	label string
	// places has the position of each model, by its index. One that has none is absent.
	places map[int]chart.Tick
}

// axisOf returns the most telling axis that the models allow.
func axisOf(models []versions.Summary) axis {
	if a, ok := byWindow(models); ok {
		return a
	}
	if a, ok := byTime(models); ok {
		return a
	}
	return byNumber(models)
}

// near returns the position of a model, or else that of the closest one before it, or else after it.
func (a axis) near(model, count int) float64 {
	for i := model; i >= 0; i-- {
		if place, ok := a.places[i]; ok {
			return place.At
		}
	}
	for i := model; i < count; i++ {
		if place, ok := a.places[i]; ok {
			return place.At
		}
	}
	return 0
}

// ticks returns the positions of the models.
func (a axis) ticks(count int) (all []chart.Tick) {
	for i := range count {
		if place, ok := a.places[i]; ok {
			all = append(all, place)
		}
	}
	return all
}

// byWindow places the models by the ends of their windows, if these are times or numbers, and if they tell the models
// apart. A rollback has no place, since its window is that of an earlier version.
func byWindow(models []versions.Summary) (a axis, ok bool) {
	var key string
	var ends []string
	for _, s := range slices.Backward(models) {
		switch {
		case origin(s) != "": // it may come from anywhere
		case s.Window == nil || key != "" && s.Window.Key != key:
			return a, false
		default:
			key = s.Window.Key
			ends = append(ends, s.Window.Last)
		}
	}
	// With directories such as year=2026/month=3/day=4, nearly all windows end alike.
	if distinct, _ := partition.Sort(ends, cell.Undecided); 2*len(distinct) <= len(ends) || len(ends) == 0 {
		return a, false
	}
	hasPlace := func(s versions.Summary) bool { return s.RollbackOf == 0 && s.Window != nil && s.Window.Key == key }
	for _, s := range models {
		if hasPlace(s) {
			ends = append(ends, s.Window.Last)
		}
	}
	positions := positionsOf(ends)
	a = axis{label: "end of the window (" + key + ")", places: map[int]chart.Tick{}}
	for i, s := range models {
		if !hasPlace(s) {
			continue
		}
		at, known := positions[s.Window.Last]
		if !known {
			return a, false
		}
		a.places[i] = chart.Tick{At: at, Label: s.Window.Last}
	}
	return a, true
}

// positionsOf returns where the values of a partition key lie, or nil if they are neither times nor numbers. Dates keep
// their distances, so that a missing day is a gap. Other values are evenly spaced, since 202701 is next to 202612.
func positionsOf(values []string) map[string]float64 {
	sorted, order := partition.Sort(values, cell.Undecided)
	if order >= partition.ByText {
		return nil
	}
	times := map[string]float64{}
	ranks := map[string]float64{}
	for i, value := range sorted {
		ranks[value] = float64(i)
		if at, ok := timeOf(value, order); ok {
			times[value] = float64(at.Unix())
		}
	}
	if len(times) == len(ranks) {
		return times
	}
	return ranks
}

func timeOf(value string, order partition.Order) (time.Time, bool) {
	switch order {
	case partition.ByNumber:
		at, err := time.Parse("20060102", value)
		return at, err == nil
	case partition.ByDayFirst:
		return cell.DayFirst.Instant([]byte(value))
	case partition.ByMonthFirst:
		return cell.MonthFirst.Instant([]byte(value))
	}
	return cell.AsTime.Instant([]byte(value))
}

// byTime places the models by their times of publication, if all that have metrics have one.
func byTime(models []versions.Summary) (a axis, ok bool) {
	var times []time.Time
	for _, s := range models {
		if !s.Published.IsZero() {
			times = append(times, s.Published)
		} else if len(s.Metrics) > 0 {
			return a, false
		}
	}
	if times == nil {
		return a, false
	}
	layout := timeLayout(slices.MaxFunc(times, time.Time.Compare).Sub(slices.MinFunc(times, time.Time.Compare)))
	a = axis{label: "published (UTC)", places: map[int]chart.Tick{}}
	for i, s := range models {
		if !s.Published.IsZero() {
			a.places[i] = chart.Tick{At: float64(s.Published.UnixMilli()), Label: s.Published.UTC().Format(layout)}
		}
	}
	return a, true
}

// timeLayout returns a format that tells about five times within a span apart.
func timeLayout(span time.Duration) string {
	switch {
	case span > 5*24*time.Hour:
		return time.DateOnly
	case span > 10*time.Minute || span == 0:
		return "01-02 15:04"
	}
	return time.TimeOnly
}

// byNumber places the versions by their numbers, and the rejected model between them or after them.
func byNumber(models []versions.Summary) axis {
	a := axis{label: "version", places: map[int]chart.Tick{}}
	next := 1
	for i, s := range models {
		switch {
		case s.Version > 0:
			a.places[i] = chart.Tick{At: float64(s.Version), Label: fmt.Sprint(s.Version)}
			next = s.Version + 1
		case i+1 < len(models):
			a.places[i] = chart.Tick{At: float64(models[i+1].Version) - 0.5, Label: "rejected"}
		default:
			a.places[i] = chart.Tick{At: float64(next), Label: "rejected"}
		}
	}
	return a
}
