package sql

import (
	"cmp"
	"encoding/json"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"parley/internal/feature"
	"parley/internal/param"
)

// Dialects are the names of the dialects. The first is the default.
var Dialects = []string{"duckdb", "postgres"}

// dialect has what the databases write in different ways.
type dialect struct {
	name     string
	postgres bool
	// Formats of expressions.
	match, normalize, typeName, xor, hex, parseHex, contains string
	// transform is the format of an expression that maps each element _parley_x of an array. reduce is that of a loop
	// with the counter _parley_i and the accumulator _parley_h, which starts at 0.
	transform, reduce string
	// The names of types, as typeName gives them.
	textTypes, zonedType string
}

func dialectOf(name string) (*dialect, error) {
	switch name {
	case "", "duckdb":
		return &dialect{name: "DuckDB", match: "regexp_matches(%s, %s)", normalize: "nfc_normalize(%s)", typeName: "typeof(%s)",
			xor: "xor(%s, %s)", hex: "hex(encode(%s))", parseHex: "CAST('0x' || %s AS BIGINT)",
			contains:  "(list_position(%s, %s) IS NOT NULL)",
			transform: "list_transform(%s, lambda _parley_x: %s)",
			reduce:    "list_reduce(list_prepend(0, range(%s)), lambda _parley_h, _parley_i: %s)",
			textTypes: "'VARCHAR'", zonedType: "'TIMESTAMP WITH TIME ZONE'"}, nil
	case "postgres":
		return &dialect{name: "PostgreSQL", postgres: true, match: "%s ~ %s", normalize: "normalize(%s, NFC)", typeName: "CAST(pg_typeof(%s) AS TEXT)",
			xor: "(%s # %s)", hex: "encode(convert_to(%s, 'UTF8'), 'hex')", parseHex: "CAST(CAST('x' || %s AS BIT(32)) AS BIGINT)",
			contains:  "%[2]s = ANY(%[1]s)",
			transform: "ARRAY(SELECT %[2]s FROM unnest(%[1]s) AS _parley_x)",
			reduce: "(WITH RECURSIVE steps(_parley_i, _parley_h) AS (SELECT 0, CAST(0 AS BIGINT) UNION ALL " +
				"SELECT _parley_i + 1, %[2]s FROM steps WHERE _parley_i < %[1]s) SELECT _parley_h FROM steps WHERE _parley_i = %[1]s)",
			textTypes: "'text', 'character varying', 'character'", zonedType: "'timestamp with time zone'"}, nil
	}
	return nil, param.Errorf(param.Invalid, "unknown dialect %q: choose one of %s", name, strings.Join(Dialects, ", "))
}

// fold returns the form in which the database compares a quoted identifier: DuckDB ignores ASCII case, and PostgreSQL
// ignores all but the first 63 bytes.
func (d *dialect) fold(name string) string {
	const postgresBytes = 63
	if !d.postgres {
		return strings.Map(func(r rune) rune {
			if 'A' <= r && r <= 'Z' {
				return r + 'a' - 'A'
			}
			return r
		}, name)
	}
	return strings.ToValidUTF8(name[:min(len(name), postgresBytes)], "")
}

// checkColumns rejects input columns that no table of the database can have.
func (d *dialect) checkColumns(inputs []feature.Input) error {
	if d.postgres && len(inputs) > maxPostgresInputs {
		return param.Errorf(param.Invalid, "the model reads %d columns, but a table of PostgreSQL has at most %d: train with fewer features, or choose the dialect duckdb or the format onnx", len(inputs), maxPostgresInputs)
	}
	seen := map[string]string{}
	for _, in := range inputs {
		if !representable(in.Name) {
			return param.Errorf(param.Invalid, "column %q is not a valid name in SQL: rename it, and train again", in.Name)
		}
		if other, ok := seen[d.fold(in.Name)]; ok {
			why := "it ignores case"
			if d.postgres {
				why = "it keeps only 63 bytes of a name"
			}
			return param.Errorf(param.Invalid, "%s cannot tell the columns %q and %q apart, since %s: rename one of them, and train again", d.name, other, in.Name, why)
		}
		seen[d.fold(in.Name)] = in.Name
	}
	return nil
}

// representable reports whether SQL text can hold a string.
func representable(s string) bool { return utf8.ValidString(s) && !strings.Contains(s, "\x00") }

func identifier(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

var (
	namePart      = regexp.MustCompile(`"(?:[^"]|"")+"|[^".]+`)
	qualifiedName = regexp.MustCompile(`^(?:` + namePart.String() + `)(?:\.(?:` + namePart.String() + `))*$`)
)

// tableName quotes each part of a qualified name that is not quoted yet.
func tableName(name string) string {
	if name = cmp.Or(name, "input"); !qualifiedName.MatchString(name) {
		return identifier(name)
	}
	if name == "input" {
		return name
	}
	return namePart.ReplaceAllStringFunc(name, func(part string) string {
		if part[0] == '"' {
			return part
		}
		return identifier(part)
	})
}

// quote returns a string literal, whose meaning does not depend on standard_conforming_strings.
func (d *dialect) quote(s string) term {
	if s = strings.ReplaceAll(s, "'", "''"); d.postgres && strings.Contains(s, `\`) {
		return term{text: "E'" + strings.ReplaceAll(s, `\`, `\\`) + "'"}
	}
	return term{text: "'" + s + "'"}
}

// matches tests a text against a regular expression.
func (d *dialect) matches(text term, pattern string) term {
	return sqlf(d.match, text, d.quote(pattern))
}

// replace replaces all matches of a regular expression.
func (d *dialect) replace(text term, pattern, by string) term {
	return sqlf("regexp_replace(%s, %s, %s, 'g')", text, d.quote(pattern), d.quote(by))
}

// oneOf tests whether a text is among some strings.
func (d *dialect) oneOf(text term, all []string) term {
	var literals []term
	for _, s := range all {
		if representable(s) {
			literals = append(literals, d.quote(s))
		}
	}
	if len(literals) == 0 {
		return term{text: "false"}
	}
	// DuckDB turns IN and list_contains into a join, and the time to start a statement grows with the product of its
	// joins and its size. That pays only for a long list.
	const short = 100
	if !d.postgres && len(literals) <= short {
		return sqlf(d.contains, sqlf("[%s]", list(", ", literals)), text)
	}
	return sqlf("%s IN (%s)", text, list(", ", literals))
}

// entry is a text with its position, from 1.
type entry struct {
	key      string
	position int
}

// lookUp returns the position of a text, or NULL. Keys must be distinct. Both databases search their constant
// in less than linear time, which they do not with CASE, and a join could reorder the rows.
func (d *dialect) lookUp(text term, entries []entry) term {
	byKey, consecutive := map[string]int{}, true
	var keys []term
	var positions []string
	for _, e := range entries {
		if representable(e.key) {
			byKey[e.key], keys, positions = e.position, append(keys, d.quote(e.key)), append(positions, strconv.Itoa(e.position))
			consecutive = consecutive && e.position == len(keys)
		}
	}
	if len(keys) == 0 {
		return term{text: "CAST(NULL AS INTEGER)"}
	}
	if d.postgres {
		object, _ := json.Marshal(byKey) // strings and integers
		return sqlf("CAST(CAST(%s AS JSONB) ->> (%s) AS INTEGER)", d.quote(string(object)), text)
	}
	// For each text that is no key, DuckDB formats an error message with all keys, and discards it. With megabytes of
	// keys that takes 30 ms, so such texts are kept from the cast.
	const longList = 100 << 10
	all := list(", ", keys)
	if len(all.text) > longList {
		text = sqlf("CASE WHEN %s IN (%s) THEN %[1]s END", text, all)
	}
	code := sqlf("CAST(enum_code(TRY_CAST(%s AS ENUM(%s))) AS INTEGER) + 1", text, all)
	if consecutive {
		return code
	}
	return sqlf("%s[%s]", d.array(positions, "INTEGER"), code)
}

// array returns a constant array of numbers.
func (d *dialect) array(numbers []string, kind string) term {
	if d.postgres {
		return sqlf("(CAST('{%s}' AS %s[]))", strings.Join(numbers, ","), kind)
	}
	return sqlf("(CAST('[%s]' AS %s[]))", strings.Join(numbers, ","), kind)
}

// weightAt returns the weight at a position, from 1, or 0 where that is NULL.
func (d *dialect) weightAt(weights []float32, position term) term {
	texts := make([]string, len(weights))
	for i, w := range weights {
		if texts[i] = "0"; math.Abs(float64(w)) >= leastReal {
			texts[i] = strconv.FormatFloat(float64(w), 'g', -1, 32)
		}
	}
	return sqlf("COALESCE(CAST(%s[%s] AS FLOAT8), 0)", d.array(texts, "REAL"), position)
}

// leastReal is a little above the smallest normal float32. PostgreSQL fails on underflow.
const leastReal = 2e-38
