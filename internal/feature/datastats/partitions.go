package datastats

import (
	"bytes"
	"encoding/json"
	"slices"

	"parley/internal/feature/fitting"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// A trainer may keep the categories of its units, in partitions (see fitting.Fit.DetachCategories). The statistics that
// it sends then begin with a CategorySource. When all units are read, each partition is merged by one trainer, which
// gets it from all sources. Only the merged partitions reach the Collector.

// CategorySource says which trainer holds the categories of some units.
type CategorySource struct {
	Holder string // the trainer's address
	Test   bool   `json:",omitempty"` // the units are of the test data
	Units  []int
}

const sourceMagic = "PCAT\x02"

var errMalformedPartitions = param.Errorf(param.Invalid, "malformed partitions of the categories")

// encodeList appends byte strings to dst.
func encodeList(dst []byte, list ...[]byte) []byte {
	const maxLengthBytes = 10
	size := 0
	for _, x := range list {
		size += maxLengthBytes + len(x)
	}
	c := stats.NewEncoder(slices.Grow(dst, size))
	for _, x := range list {
		c.Bytes(x)
	}
	return c.Encoded()
}

// decodeList is the inverse of encodeList for n strings. It returns n strings after an error too.
func decodeList(data []byte, n int) ([][]byte, error) {
	c, list := stats.NewDecoder(data), make([][]byte, n)
	for i := range list {
		list[i] = c.Bytes(nil)
	}
	if !c.Complete() {
		return list, errMalformedPartitions
	}
	return list, nil
}

// EncodeDetached is Encode with the categories in separate partitions. CutPartitions takes the result apart.
func (u *UnitStats) EncodeDetached() ([]byte, error) {
	partitions := u.Fit.DetachCategories()
	rest, err := u.Encode()
	return encodeList(nil, append(partitions, rest)...), err
}

// CutPartitions divides a result of EncodeDetached into the partitions, which the source is to hold, and the statistics
// for Collector.Decode.
func CutPartitions(detached []byte, source CategorySource) (partitions [][]byte, encoded []byte, err error) {
	list, err := decodeList(detached, fitting.CategoryPartitions+1)
	partitions, encoded = list[:fitting.CategoryPartitions], list[fitting.CategoryPartitions]
	if slices.ContainsFunc(partitions, func(p []byte) bool { return len(p) > 0 }) {
		encoded = encodeList([]byte(sourceMagic), panics.Must(json.Marshal(source)), encoded)
	}
	return partitions, encoded, err
}

// keepSource takes the CategorySource, if there is one, from the encoded statistics of a unit, and returns the rest.
func (f *Collector) keepSource(encoded []byte) (rest []byte, err error) {
	encoded, has := bytes.CutPrefix(encoded, []byte(sourceMagic))
	if !has {
		return encoded, nil
	}
	var source CategorySource
	list, err := decodeList(encoded, 2)
	if err != nil || json.Unmarshal(list[0], &source) != nil {
		return nil, errMalformedPartitions
	}
	f.sources = append(f.sources, source)
	return list[1], nil
}

// Sources must be called when the Collectors of a job have decoded all their units. test may be nil. It returns the JSON
// of their CategorySources, or nil if there are none. Otherwise AddReduced must then get each partition once.
func Sources(train, test *Collector) []byte {
	all := train.sources
	if test != nil {
		all = slices.Concat(all, test.sources)
	}
	if len(all) == 0 {
		return nil
	}
	return panics.Must(json.Marshal(all))
}

// EncodeReduced returns a merged partition in the form that AddReduced takes.
func EncodeReduced(r *fitting.CategoryReducer) []byte {
	train, test := r.Finish()
	return encodeList(nil, train, test)
}

// AddReduced adds a merged partition to the Collectors.
func AddReduced(train, test *Collector, result []byte) error {
	sets, err := decodeList(result, 2)
	for i, f := range []*Collector{train, test} {
		if f != nil && err == nil {
			f.reduced++
			err = f.sum().AttachCategories(sets[i])
		}
	}
	return err
}
