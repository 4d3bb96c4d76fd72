package sql

import (
	"slices"
	"strconv"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/report/explain"
)

// hashedWeights has the columns of a hashed model whose weights are not all 0.
type hashedWeights struct {
	columns []entry
	weights [][]float32         // by output and position
	known   map[string][]string // the frequent categories of each input, which show how it is spelled
}

// unhash separates the features of a hashed model. It stores the weights for hashed categories in q.hashed. It returns
// a transform in which the other features have columns of their own, with their weights and the bias as weightsOf
// returns them.
func (q *query) unhash(m *artifact.Model, t *feature.Transform) (*feature.Transform, [][]float32, []float64, error) {
	baseline, err := explain.Baseline(m)
	if err != nil {
		return nil, nil, nil, err
	}
	l, err := m.Linear()
	if err != nil {
		return nil, nil, nil, err
	}
	defer l.Close()
	h := &hashedWeights{weights: make([][]float32, len(l.Bias)), known: baseline.Categories()}
	var stored []uint32
	err = l.EachStored(func(column int64, weights []float32) error {
		if !linalg.IsZero(weights) {
			stored = append(stored, uint32(column))
			h.columns = append(h.columns, entry{strconv.FormatInt(column, 10), len(stored)})
			for k, w := range weights {
				h.weights[k] = append(h.weights[k], w)
			}
		}
		return nil
	})
	plain, columns := t.Unhashed(nil, func(uint32) bool { return false })
	weights := make([][]float32, len(l.Bias))
	for k := range weights {
		weights[k] = make([]float32, len(columns))
		for i, column := range columns {
			if at, found := slices.BinarySearch(stored, column); found {
				weights[k][i] = h.weights[k][at]
			}
		}
	}
	q.hashed = h
	return plain, weights, l.Bias, err
}

// addHashed appends to each output's terms the effects of the categorical features in some. Their values are hashed as
// one array, so that the hash function and the weights appear only once in the statement.
func (q *query) addHashed(terms [][]term, some, all []feature.Fitted) {
	var names, values []term
	for _, f := range some {
		if len(f.Parts) == 0 {
			continue
		}
		parts := q.parts(f, all, func(i int) []string { return q.hashed.known[f.Parts[i].Column] })
		value := number(1)
		if f.Slope != "" {
			value = q.slope(f, all)
		}
		names, values = append(names, sqlf("%s || %s", q.quote(f.Name()+"="), list(" || '×' || ", parts))), append(values, value)
	}
	if names == nil {
		return
	}
	column := sqlf("CAST(least(%s & %d, %d) AS TEXT)", element, int64(1)<<q.rules.HashBits-1, int64(param.MaxColumns-1))
	positions := q.each(q.murmur(sqlf("ARRAY[%s]", list(", ", names))), q.lookUp(column, q.hashed.columns))
	for k := range terms {
		weights := q.each(positions, q.weightAt(q.hashed.weights[k], element))
		for i, value := range values {
			terms[k] = append(terms[k], sqlf("%s[%d] * %s", weights, i+1, value))
		}
	}
}

// element stands for an element of the array in the expression of each.
var element = term{text: "_parley_x"}

// each returns an array with the value of an expression for each element of another.
func (q *query) each(array, expression term) term { return q.let(sqlf(q.transform, array, expression)) }

// murmur returns MurmurHash3 (x86, 32 bits, seed 0) of each text of an array. It reads their bytes as hex digits.
func (q *query) murmur(texts term) term {
	block := func(i term) term {
		digits := make([]term, 4)
		for b := range digits { // little-endian
			digits[b] = sqlf("substr(%s || '00000000', 8 * %s + %d, 2)", element, i, 7-2*b)
		}
		return multiply(rotate(multiply(sqlf(q.parseHex, list(" || ", digits)), 0xCC9E2D51), 15), 0x1B873593)
	}
	blocks := sqlf("(length(%s) >> 3)", element)
	step := sqlf("(%s * 5 + 3864292196) & 4294967295", rotate(sqlf(q.xor, "_parley_h", block(sqlf("_parley_i"))), 13))
	withTail := sqlf(q.xor, sqlf(q.reduce, blocks, step), block(blocks))
	hashes := q.each(q.each(texts, sqlf(q.hex, element)), sqlf(q.xor, withTail, sqlf("(length(%s) >> 1)", element)))
	mixed := func(bits int) term { return sqlf(q.xor, element, sqlf("(%s >> %d)", element, bits)) }
	hashes = q.each(hashes, multiply(mixed(16), 0x85EBCA6B))
	hashes = q.each(hashes, multiply(mixed(13), 0xC2B2AE35))
	return q.each(hashes, mixed(16))
}

// multiply multiplies modulo 2³². With a signed factor the product fits into a BIGINT.
func multiply(x term, factor uint32) term { return sqlf("((%s * %d) & 4294967295)", x, int32(factor)) }

func rotate(x term, bits int) term {
	return sqlf("(((%s << %d) | (%[1]s >> %[3]d)) & 4294967295)", x, bits, 32-bits)
}
