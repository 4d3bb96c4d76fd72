package coltype

import (
	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
)

// limitCounts counts cells such as <0.5: those whose number is valid with each decimal separator, and percentages.
type limitCounts struct{ point, comma, percent int64 }

// addLimit counts n cells with the same text if they are limits, and reports whether they are.
func (p *Profile) addLimit(text []byte, n int64) bool {
	number, found := cell.CutLimitSign(text)
	if !found || !p.has(compat.Limits) {
		return false
	}
	_, plain := decimal.Float64(number) // it may have an exponent
	_, s, point := cell.ParseAmount(number, false, false)
	_, t, comma := cell.ParseAmount(number, true, false)
	if point || plain {
		p.limits.point += n
	}
	if comma {
		p.limits.comma += n
	}
	if point && s == cell.Percent || comma && t == cell.Percent {
		p.limits.percent += n
	}
	return plain || point || comma
}

// limitsAsNumbers returns a profile in which the limits count as formatted numbers.
func (p *Profile) limitsAsNumbers() *Profile {
	q := *p.finite()
	q.Point, q.Comma = q.Point+p.limits.point, q.Comma+p.limits.comma
	q.Units[cell.Percent] += p.limits.percent
	return &q
}

// Limits returns the reading of a numeric column that has limits, or cell.Undecided if it has none. given is the
// reading that the job sets, which may fix the notation.
func (p *Profile) Limits(given cell.Reading) cell.Reading {
	if p.limits == (limitCounts{}) {
		return cell.Undecided
	}
	if given == cell.Undecided || given == cell.AsNumber {
		given = p.limitsAsNumbers().numberFormat()
	}
	if !given.IsFormattedNumber() {
		return cell.Undecided
	}
	return given.WithLimits()
}

// isCensored reports whether a column that would be categorical is a measurement with limits. All its values must be
// numbers, so that no row is lost, and they must vary: among 1, 2 and >2, the limit is a category of its own.
func (p *Profile) isCensored(names CategoryStats) bool {
	q := p.limitsAsNumbers()
	varied := len(p.Tails[0]) == stats.TailSize || names.Distinct >= MinValues
	// Distinct is unknown where categories are hashed, as in streams, which keep their features.
	return names.Distinct > 0 && varied && q.Numbers+max(q.Point, q.Comma) == q.Values() &&
		p.Padded == 0 && !names.IDName && !names.CodeName
}
