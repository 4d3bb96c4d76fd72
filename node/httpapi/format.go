package httpapi

import (
	"fmt"
	"reflect"
	"strconv"
	"time"
)

// count formats a count with three significant digits.
func count(n any) string { return scaled(number(n), "", " k", " M", " G", " T") }

func byteCount(n any) string { return scaled(number(n), " B", " kB", " MB", " GB", " TB", " PB") }

func number(n any) float64 {
	return reflect.ValueOf(n).Convert(reflect.TypeFor[float64]()).Float()
}

func scaled(x float64, units ...string) string {
	i := 0
	for ; x >= 999.5 && i < len(units)-1; i++ {
		x /= 1000
	}
	if i == 0 || x >= 999.5 {
		return fmt.Sprintf("%.0f%s", x, units[i])
	}
	return fmt.Sprintf("%.3g%s", x, units[i])
}

// seconds writes a duration with its two largest units.
func seconds(s float64) string {
	switch n := int64(s + 0.5); {
	case s < 9.95:
		return fmt.Sprintf("%.1f s", s)
	case n < 60:
		return fmt.Sprintf("%d s", n)
	case n < 3600:
		return fmt.Sprintf("%d min %d s", n/60, n%60)
	case n < 2*86400:
		return fmt.Sprintf("%d h %d min", n/3600, n%3600/60)
	default:
		return fmt.Sprintf("%d d %d h", n/86400, n%86400/3600)
	}
}

// roughly writes a duration with one unit, as suits an estimate.
func roughly(s float64) string {
	switch {
	case s < 90:
		return fmt.Sprintf("%.0f s", max(s, 1))
	case s < 90*60:
		return fmt.Sprintf("%.0f min", s/60)
	case s < 2*86400:
		return fmt.Sprintf("%.2g h", s/3600)
	}
	return fmt.Sprintf("%.0f d", s/86400)
}

func ago(t time.Time) string { return roughly(time.Since(t).Seconds()) + " ago" }

func lossText(l *float64) string {
	if l == nil {
		return "–"
	}
	return figure(*l)
}

func figure(x float64) string { return strconv.FormatFloat(x, 'g', 5, 64) }

// percent formats a fraction, without rounding up to 100%.
func percent(share float64) string {
	if share > 0 && share < 0.01 {
		return "<1%"
	}
	if share < 1 {
		share = min(share, 0.99)
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}
