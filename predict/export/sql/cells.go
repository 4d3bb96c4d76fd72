package sql

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
)

func (q *query) source(column string) term {
	if i := slices.Index(q.fields, column); i >= 0 {
		return sqlf("input._parley_field%d", i)
	}
	return term{text: "input." + identifier(column)}
}

// isText reports whether a column of the table has a text type.
func (q *query) isText(column string) term {
	return q.let(sqlf(q.typeName+" IN (%s)", q.source(column), q.textTypes))
}

// isBoolean reports whether a column of the table has booleans.
func (q *query) isBoolean(column string) term {
	return q.let(sqlf("lower("+q.typeName+") = 'boolean'", q.source(column)))
}

// isZoned reports whether a column of the table has timestamps with a time zone.
func (q *query) isZoned(column string) term {
	return q.let(sqlf(q.typeName+" = %s", q.source(column), q.zonedType))
}

// text returns a column as text, NULL where it is missing, or has a marker or a code for that.
func (q *query) text(column string) term {
	text := q.let(sqlf("CAST(%s AS TEXT)", q.source(column)))
	var marked []term
	if len(q.rules.Markers) > 0 {
		marked = append(marked, q.oneOf(text, q.rules.Markers))
	}
	if codes := buffer.Map(slices.Concat(q.rules.Codes, q.rules.ColumnCodes[column]), number); len(codes) > 0 {
		marked = append(marked,
			sqlf("%s IN (%s) AND NOT %s", q.readNumber(column, text), list(", ", codes), q.matches(text, `^0[0-9]+$`)))
	}
	if marked == nil {
		return text
	}
	return q.let(sqlf("CASE WHEN %s THEN NULL ELSE %s END", list(" OR ", marked), text))
}

// cell returns the text of a column of numbers or times, NULL also where it spells a missing value.
func (q *query) cell(column string) term {
	text := sqlf("trim(%s)", q.text(column))
	spellings := q.rules.Spellings
	if _, unit := q.rules.Read[column].CutUnit(); unit != "" { // a unit without a number is missing too
		spellings = append(slices.Clip(spellings), unit)
	}
	return q.let(sqlf("CASE WHEN %s THEN NULL ELSE %s END", q.oneOf(text, spellings), text))
}

// number returns a column as a number, NULL if it is missing.
func (q *query) number(column string) term { return q.numberIn(column, q.cell(column)) }

// numberIn is like number, but parses the given text of the column. Text that is not a number gives NULL, and also
// rejects the row unless one of the conditions in except holds.
func (q *query) numberIn(column string, cell term, except ...term) term {
	x := q.readNumber(column, cell)
	q.rejectUnreadable(column, x, cell, except...)
	return x
}

// rejectUnreadable rejects the rows in which the text of a column has not given a value and no condition in except
// holds, unless the model takes such a cell for a missing value.
func (q *query) rejectUnreadable(column string, value, text term, except ...term) {
	if !slices.Contains(q.rules.Unreadable, column) {
		q.reject(list(" AND NOT ", append([]term{sqlf("%s IS NULL AND %s IS NOT NULL", value, text)}, except...)))
	}
}

// readNumber parses text in the format of a column. It is NULL for text that is no such number.
func (q *query) readNumber(column string, text term) term {
	r, unit := q.rules.Read[column].CutUnit()
	symbols := q.rules.Units
	if unit != "" { // the unit is optional, and no currency may take its place
		blanks := "[" + blank + "]*"
		text, symbols = q.let(q.replace(text, blanks+regexp.QuoteMeta(unit)+blanks+"$", "")), nil
	}
	if _, limits := q.rules.Read[column].CutLimits(); limits {
		text = q.let(q.replace(text, "^(?:"+strings.Join(cell.LimitSigns[:], "|")+")["+blank+"]*", ""))
	}
	plain := q.let(q.parseNumber(text))
	if r == cell.Duration {
		return q.let(sqlf("COALESCE(%s, %s)", q.duration(text), plain))
	}
	if !r.IsNumber() || r == cell.AsNumber {
		return plain
	}
	formatted := q.parseFormatted(text, r, symbols)
	if r == cell.PointNumber {
		formatted = sqlf("COALESCE(%s, %s)", formatted, plain)
	}
	// Other types than text may be formatted too, such as PostgreSQL's money.
	return q.let(sqlf("COALESCE(CASE WHEN NOT %s THEN %s END, %s)", q.isText(column), plain, formatted))
}

// duration returns the seconds of a text such as 59:10 or 1:02:03.5. It is NULL for other text.
func (q *query) duration(text term) term {
	const pattern = `^([0-9]{1,4})(?::([0-5][0-9]))?:([0-5][0-9])(?:[.,]([0-9]*))?$`
	fields := q.let(sqlf("CASE WHEN %s THEN %s END", q.matches(text, pattern), q.replace(text, pattern, `\1|\2|\3|\4`)))
	field := func(n int) term { return sqlf("split_part(%s, '|', %d)", fields, n) }
	minutes := sqlf("CASE WHEN %s = '' THEN CAST(%s AS INTEGER) ELSE CAST(%[2]s AS INTEGER) * 60 + CAST(%[1]s AS "+
		"INTEGER) END", field(2), field(1))
	return sqlf("CAST(%s * 60 + CAST(%s AS INTEGER) AS FLOAT8) + CAST('0.' || %s || '0' AS FLOAT8)", minutes, field(3),
		field(4))
}

// parseNumber parses plain decimal digits. It is NULL for other text.
func (q *query) parseNumber(text term) term {
	const digits = `^[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]{1,3})?$`
	if !q.postgres {
		return sqlf("CASE WHEN %s THEN TRY_CAST(%s AS FLOAT8) END", q.matches(text, digits), text)
	}
	// PostgreSQL fails on a number that is out of range.
	return sqlf("CASE WHEN %s THEN CASE WHEN length(%s) < 30 AND strpos(lower(%[2]s), 'e') = 0 THEN CAST(%[2]s AS FLOAT8)"+
		" WHEN abs(CAST(%[2]s AS NUMERIC)) < 1e-290 THEN 0 WHEN abs(CAST(%[2]s AS NUMERIC)) < 1e290 THEN CAST(%[2]s AS FLOAT8) END END", q.matches(text, digits), text)
}

// blank has the spaces that a formatted number may contain.
const blank = " \u00a0\u2009\u202f"

// parseFormatted parses a number with separators, one of some symbols such as $ or %, and a minus before or
// after it or parentheses around it.
func (q *query) parseFormatted(text term, r cell.Reading, symbols []string) term {
	point, group := ".", ","
	if r == cell.CommaNumber || r == cell.CommaPercent {
		point, group = group, point
	}
	units := slices.Clone(symbols)
	slices.SortStableFunc(units, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	for i, unit := range units {
		units[i] = regexp.QuoteMeta(unit)
	}
	around := "(?:" + strings.Join(append(units, "[-+−()"+blank+"]"), "|") + ")+"
	body := q.let(q.replace(q.replace(text, "^"+around, ""), around+"$", ""))
	separator := "[" + group + "'" + blank + "]"
	grouped := "^(?:[1-9][0-9]{0,2}(?:" + separator + "[0-9]{2,3})*" + separator + "[0-9]{3}|[0-9]*)(?:[" + point + "][0-9]*)?$"
	digits := q.let(sqlf("CASE WHEN %s = '' AND %s THEN '0' WHEN %s THEN replace(%s, ',', '.') END", body, q.matches(text, "-"), q.matches(body, grouped), q.replace(body, separator, "")))
	if symbols == nil { // only an amount of money has a dash for 0
		digits = q.let(sqlf("CASE WHEN %s <> '' THEN %s END", body, digits))
	}
	x := q.let(sqlf("CASE WHEN %s THEN -1 ELSE 1 END * %s", q.matches(text, "[-−(]"), q.parseNumber(digits)))
	if r == cell.PointPercent || r == cell.CommaPercent {
		return sqlf("CASE WHEN %s OR %s = 0 THEN %[2]s END", q.matches(text, "%"), x)
	}
	return sqlf("CASE WHEN NOT %s THEN %s END", q.matches(text, "%"), x)
}
