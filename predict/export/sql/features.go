package sql

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"parley/internal/feature"
	"parley/internal/parse/cell"
)

// effect returns what a feature adds to a margin, given the weights of its columns.
func (q *query) effect(f feature.Fitted, all []feature.Fitted) func(weights []float32) term {
	if f.IsNumeric() {
		x := q.prepared(f)
		value := q.value(f, x)
		return func(weights []float32) term {
			product := sqlf("%s * %s", number(float64(weights[0])), value)
			if f.Indicator {
				return sqlf("%s + CASE WHEN %s IS NULL THEN %s ELSE 0 END", product, x, number(float64(weights[1])))
			}
			return product
		}
	}
	position := q.position(f, all)
	weight := func(weights []float32) term { return q.weightAt(withAverages(weights, f.Averages()), position) }
	if f.Slope == "" {
		return weight
	}
	value := q.slope(f, all)
	return func(weights []float32) term { return sqlf("%s * %s", weight(weights), value) }
}

// slope returns the number that the categories of a feature with slopes are multiplied by. A product is rounded after
// each factor as in predict, since trees compare it with thresholds.
func (q *query) slope(f feature.Fitted, all []feature.Fitted) (product term) {
	for k, column := range f.Numbers() {
		of := feature.NumericOf(all, column)
		value := q.value(of, q.prepared(of))
		if f.Centers == nil {
			return value
		}
		if k == 0 {
			product = sqlf("(%s - %s) / %s", value, number(f.Centers[k]), number(f.Deviation))
		} else {
			product = sqlf("(%s - %s) * %s", value, number(f.Centers[k]), product)
		}
		product = q.rounded(sqlf("least(greatest(%s, -3.39e38), 3.39e38)", product))
	}
	return product
}

// rounded returns x with the precision of float32, or NULL beyond its range.
func (q *query) rounded(x term) term {
	return q.let(sqlf("CAST(CAST(CASE WHEN abs(%s) < %s THEN 0 WHEN abs(%[1]s) < 3.4e38 THEN %[1]s END AS REAL) AS FLOAT8)", q.let(x), number(leastReal)))
}

// withAverages returns the weights of a feature, followed by one for each pattern of unseen values.
func withAverages(weights []float32, averages *feature.Averages) []float32 {
	weights = slices.Clip(weights)
	for _, pattern := range averages.Patterns() {
		sum := 0.0
		for _, cell := range averages.Cells[pattern] {
			sum += float64(weights[cell])
		}
		weights = append(weights, float32(sum)*averages.Share(pattern))
	}
	return weights
}

// position returns which of the columns of a categorical or binned feature a row has, from 1, or NULL.
func (q *query) position(f feature.Fitted, all []feature.Fitted) (position term) {
	if f.IsBinned() {
		position = sqlf("%s + 1", q.bin(f))
	} else if len(f.Parts) == 0 {
		return term{text: "1"}
	} else {
		position = q.category(f, all)
	}
	if _, columns := f.Span(); f.Indicator || f.Other {
		position = sqlf("COALESCE(%s, %d)", position, columns)
	}
	return q.let(position)
}

// prepared returns the number of a numeric or binned feature after its scale and logarithms, NULL if it is missing.
func (q *query) prepared(f feature.Fitted) (x term) {
	if f.Infinite != 0 {
		return q.let(sqlf("CAST(CASE WHEN %s THEN 1 ELSE 0 END AS FLOAT8)", q.isInfinity(f.Column, f.Infinite)))
	}
	if f.Marker != "" {
		return q.let(sqlf("CAST(CASE WHEN %s = %s THEN 1 ELSE 0 END AS FLOAT8)", q.cell(f.Column), q.quote(f.Marker)))
	}
	var infinities, standIns []term
	for _, sign := range []int{-1, 1} {
		if standIn, ok := f.StandIn(sign, &q.rules); ok {
			infinities = append(infinities, q.isInfinity(f.Column, sign))
			standIns = append(standIns, sqlf("WHEN %s THEN %s", q.isInfinity(f.Column, sign), number(standIn)))
		}
	}
	if f.Trend || q.rules.Read[f.Column].IsTime() {
		x = q.let(sqlf("CAST(extract(epoch FROM %s) AS FLOAT8) / 86400", q.time(f.Column)))
	} else if f.Binary {
		x = q.numberIn(f.Column, q.booleanDigit(q.cell(f.Column)), infinities...)
	} else {
		x = q.numberIn(f.Column, q.cell(f.Column), infinities...)
	}
	if f.Refuse {
		q.reject(sqlf("%s IS NULL", x))
	}
	if f.Scale != 1 {
		x = q.let(sqlf("%s * %s", x, number(f.Scale)))
	}
	for _, step := range f.Logs {
		if step == "log" {
			q.reject(sqlf("%s <= 0", x))
			x = q.let(sqlf("CASE WHEN %s > 0 THEN ln(%[1]s) END", x))
		} else {
			q.reject(sqlf("%s <= -1", x))
			x = q.let(sqlf("CASE WHEN abs(%s) < 1e-8 THEN %[1]s WHEN %[1]s > -1 THEN ln(1 + %[1]s) END", x))
		}
	}
	q.reject(sqlf("abs(%s) > %s", x, number(math.MaxFloat32)))
	if standIns != nil {
		x = q.let(sqlf("CASE %s ELSE %s END", list(" ", standIns), x))
	}
	return x
}

// isInfinity reports whether a cell is the infinity of a sign.
func (q *query) isInfinity(column string, sign int) term {
	spellings := []string{"inf", "infinity", "∞", "+inf", "+infinity", "+∞"}
	if sign < 0 {
		spellings = []string{"-inf", "-infinity", "-∞"}
	}
	return q.oneOf(sqlf("lower(%s)", q.cell(column)), spellings)
}

// value returns a numeric feature after imputation and standardization. It is rounded to 32 bits as in predict,
// which matters for large values whose effect the bias cancels.
func (q *query) value(f feature.Fitted, x term) term {
	mean, v := number(f.Mean), x
	if f.Standardize {
		if f.Limits != nil {
			v = sqlf("least(greatest(%s, %s), %s)", v, number(f.Limits[0]), number(f.Limits[1]))
		}
		mean, v = number(0), sqlf("(%s - %s) / %s", v, number(f.Mean), number(f.Deviation))
	}
	imputed := sqlf("%s IS NULL", x)
	switch {
	case f.Constant:
		imputed = term{text: "true"}
	case f.Far > 0:
		imputed = sqlf("%s OR abs(%s - %s) >= %s", imputed, x, number(f.OutlierCenter()), number(f.Far))
	}
	v = q.rounded(sqlf("CASE WHEN %s THEN %s ELSE %s END", imputed, mean, v))
	q.reject(sqlf("%s IS NULL", v))
	return v
}

// bin returns the bin of a binned feature, from 0, or NULL.
func (q *query) bin(f feature.Fitted) term {
	x := q.prepared(f)
	return q.let(sqlf("CASE WHEN %s IS NOT NULL THEN %s END", x, search(x, f.Edges, 0, max(0, len(f.Edges)-2))))
}

// search returns the position of the last edge, from first to last, that x reaches; first if it reaches none.
func search(x term, edges []float64, first, last int) term {
	if first == last {
		return sqlf("%d", first)
	}
	middle := (first + last + 1) / 2
	return sqlf("CASE WHEN %s < %s THEN %s ELSE %s END", x, number(edges[middle]), search(x, edges, first, middle-1), search(x, edges, middle, last))
}

// category returns the position of a row's category among those of a feature, from 1, or NULL.
func (q *query) category(f feature.Fitted, all []feature.Fitted) term {
	var entries []entry
	known := make([][]string, len(f.Parts))
	for values := range slices.Chunk(f.Categories(), len(f.Parts)) {
		for i, value := range values {
			known[i] = append(known[i], value)
		}
		entries = append(entries, entry{strings.Join(values, feature.PartSeparator), len(entries) + 1})
	}
	for _, pattern := range f.Averages().Patterns() {
		entries = append(entries, entry{pattern, len(entries) + 1})
	}
	if p := f.Parts[0]; len(f.Parts) == 1 && f.Slope == "" && p.Bins == nil && p.Time == "" {
		name := q.name(p.Column, known[0])
		return q.respelled(q.lookUp(q.orMissing(name), entries), name, f.ByCanonical())
	}
	return q.lookUp(list(" || chr(31) || ", q.parts(f, all, func(i int) []string { return known[i] })), entries)
}

// parts returns the texts that a crossed or hashed category is made of. known returns the known values of a part.
func (q *query) parts(f feature.Fitted, all []feature.Fitted, known func(part int) []string) []term {
	parts := make([]term, len(f.Parts))
	for i, p := range f.Parts {
		switch {
		case p.Bins != nil:
			parts[i] = sqlf("CAST(%s AS TEXT)", q.bin(all[*p.Bins]))
		case p.Time != "":
			parts[i] = q.timePart(p.Column, p.Time)
		default:
			parts[i] = q.usualName(q.name(p.Column, known(i)))
			if q.hashed != nil && q.rules.Spelling == cell.BooleanDigits {
				parts[i] = q.booleanDigit(parts[i])
			}
			var cases []term
			for _, alias := range f.Aliases(i) {
				cases = append(cases, sqlf("WHEN %s THEN %s", q.quote(alias[0]), q.quote(alias[1])))
			}
			if cases != nil {
				parts[i] = q.let(sqlf("CASE %s %s ELSE %[1]s END", q.let(parts[i]), list(" ", cases)))
			}
		}
		parts[i] = q.orMissing(parts[i])
		if averages := f.Averages(); averages.Known != nil {
			isKnown := q.oneOf(parts[i], slices.Sorted(maps.Keys(averages.Known[i])))
			parts[i] = sqlf("CASE WHEN %s THEN %s ELSE %s END", isKnown, parts[i], q.quote(feature.AnyValue))
		}
	}
	return parts
}

// booleanDigit writes true and false as 1 and 0.
func (q *query) booleanDigit(text term) term {
	return q.let(sqlf("CASE lower(%s) WHEN 'true' THEN '1' WHEN 'false' THEN '0' ELSE %[1]s END", text))
}

func (q *query) orMissing(name term) term {
	return sqlf("COALESCE(%s, %s)", name, q.quote(feature.MissingCategory))
}

// name returns a cell as a category, in the form that the known ones have.
func (q *query) name(column string, known []string) term {
	text := q.spellBoolean(column, q.text(column), known)
	if slices.ContainsFunc(known, isTypedTime) {
		inUTC := sqlf("CASE WHEN %s THEN CAST(timezone('UTC', CAST(%s AS TIMESTAMPTZ)) AS TEXT) ELSE %[2]s END", q.isZoned(column), text)
		written := q.replace(q.replace(inUTC, `^([0-9]{4}-[0-9-]{5})$`, `\1 00:00:00`), `^([0-9]{4}-[0-9-]{5}) ([0-9:.]+)$`, `\1T\2Z`)
		if !slices.Contains(q.fields, column) { // a nested time has become text
			written = sqlf("CASE WHEN %s THEN %s ELSE %s END", q.isText(column), text, written)
		}
		text = q.let(written)
	}
	if !q.rules.Unnormalized && (q.hashed != nil || slices.ContainsFunc(known, func(s string) bool { return utf8.RuneCountInString(s) != len(s) })) {
		text = q.let(sqlf(q.normalize, text))
	}
	return text
}

// spellBoolean turns the text of a boolean column back into known categories such as yes and no, which databases load as
// booleans. A row is rejected if several categories stand for its value.
func (q *query) spellBoolean(column string, text term, known []string) term {
	for _, spellings := range [][]string{{"true", "t", "yes", "y", "on"}, {"false", "f", "no", "n", "off"}} {
		var found []string
		for _, name := range known {
			if slices.Contains(spellings, strings.ToLower(name)) && !slices.Contains(found, name) {
				found = append(found, name)
			}
		}
		if !slices.ContainsFunc(found, func(name string) bool { return !strings.EqualFold(name, spellings[0]) }) {
			continue
		}
		isValue := sqlf("%s AND %s = %s", q.isBoolean(column), text, q.quote(spellings[0]))
		if len(found) > 1 {
			q.reject(isValue)
		} else {
			text = q.let(sqlf("CASE WHEN %s THEN %s ELSE %s END", isValue, q.quote(found[0]), text))
		}
	}
	return text
}

// isTypedTime reports whether a category is written as a date or timestamp of Parquet or Arrow is.
func isTypedTime(name string) bool {
	if !strings.HasSuffix(name, "Z") {
		return false
	}
	_, err := time.Parse(time.RFC3339Nano, name)
	return err == nil
}

// usualName spells booleans and whole numbers as the parts of a crossed feature have them.
func (q *query) usualName(name term) term {
	switch q.rules.Spelling {
	case cell.BooleanDigits, cell.Normalized:
		return q.let(sqlf("CASE WHEN lower(%s) IN ('true', 'false') THEN lower(%[1]s) ELSE %s END", name, q.replace(name, `^(-?[0-9]+)[.]0+$`, `\1`)))
	case cell.PointZero:
		return q.replace(name, `^(-?[0-9]+)[.]0$`, `\1`)
	}
	return name
}

// respelled extends the exact lookup of a category's name with fallbacks that match booleans and numbers in any
// spelling.
func (q *query) respelled(exact, name term, canonical map[string]uint32) term {
	const largest = "1e15" // of the whole numbers that are looked up by their digits
	var whole, padded []entry
	var fractions, positions []string
	lookups := []term{exact}
	for _, key := range slices.Sorted(maps.Keys(canonical)) {
		position := int(canonical[key]) + 1
		switch x, err := strconv.ParseFloat(key, 64); {
		case err != nil:
			lookups = append(lookups, sqlf("CASE WHEN lower(%s) = %s THEN %d END", name, q.quote(key), position))
		case cell.IsPadded([]byte(key)):
			padded = append(padded, entry{key, position})
		case x == math.Trunc(x) && math.Abs(x) < 1e15:
			whole = append(whole, entry{key, position})
		default:
			fractions, positions = append(fractions, key), append(positions, strconv.Itoa(position))
		}
	}
	if padded != nil {
		lookups = append(lookups, q.lookUp(name, padded))
	}
	if len(whole)+len(fractions) == 0 {
		return sqlf("COALESCE(%s)", list(", ", lookups))
	}
	lookups[0] = q.let(exact)
	x := q.let(sqlf("CASE WHEN %s IS NULL AND NOT %s THEN %s END", lookups[0], q.matches(name, `^0[0-9]+$`), q.parseNumber(name)))
	if whole != nil {
		lookups = append(lookups, q.lookUp(sqlf("CASE WHEN %s = trunc(%[1]s) AND abs(%[1]s) < %s THEN CAST(CAST(%[1]s AS BIGINT) AS TEXT) END", x, largest), whole))
	}
	if fractions != nil {
		lookups = append(lookups, sqlf("CASE WHEN %s IS NOT NULL THEN %s[array_position(%s, %[1]s)] END", x, q.array(positions, "INTEGER"), q.array(fractions, "FLOAT8")))
	}
	return sqlf("COALESCE(%s)", list(", ", lookups))
}
