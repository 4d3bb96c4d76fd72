package datastats

import (
	"bytes"
	"slices"

	"parley/internal/feature"
	"parley/internal/numeric/stats"
	"parley/internal/param"
)

// The encoded statistics of a unit begin with its categories in partitions, if the job allows that (see
// feature.Fit.DetachCategories). A Collector keeps them as they are, until Partitions hands them out for trainers to merge.

const partitionsMagic = "PCAT\x01"

// A Collector merges the partitions itself if they total at most fewPartitionBytes, which is faster than sending them
// to trainers. It also does so beyond maxPartitionBytes to bound its memory: unmerged partitions grow with the data,
// whereas a merged dictionary has a size limit.
const fewPartitionBytes, maxPartitionBytes = 1 << 20, 256 << 20

var errMalformedPartitions = param.Errorf(param.Invalid, "malformed partitions of the categories")

// detachedCategories are the partitions that a Collector has not merged yet.
type detachedCategories struct {
	parts [feature.CategoryPartitions][][]byte // by partition, from each unit
	bytes int
	local bool // the Fit has categories already, so all others must be merged into it
}

// encodeList appends byte strings to dst, and decodeList sets them from the start of a decoder's data.
func encodeList(dst []byte, list [][]byte) []byte {
	c := stats.NewEncoder(dst)
	for _, x := range list {
		c.Bytes(x)
	}
	return c.Encoded()
}

func decodeList(list [][]byte, data []byte) error {
	c := stats.NewDecoder(data)
	for i := range list {
		list[i] = c.Bytes(nil)
	}
	if !c.Complete() {
		return errMalformedPartitions
	}
	return nil
}

// withPartitions returns the encoded statistics of a unit, given its partitions, which may be nil, and the rest.
func withPartitions(partitions [][]byte, rest []byte) []byte {
	if partitions == nil {
		return rest
	}
	size := len(partitionsMagic) + len(rest)
	for _, p := range partitions {
		size += len(p) + 10
	}
	return encodeList(append(make([]byte, 0, size+10), partitionsMagic...), append(partitions, rest))
}

// keepPartitions takes the partitions from the encoded statistics of a unit, and returns the rest.
func (f *Collector) keepPartitions(encoded []byte) (rest []byte, err error) {
	d := &f.detached
	encoded, has := bytes.CutPrefix(encoded, []byte(partitionsMagic))
	if !has {
		d.local = true
		return encoded, nil
	}
	list := make([][]byte, len(d.parts)+1)
	if err := decodeList(list, encoded); err != nil {
		return nil, err
	}
	for p := range d.parts {
		d.parts[p] = append(d.parts[p], list[p])
		d.bytes += len(list[p])
	}
	if d.local || d.bytes > maxPartitionBytes {
		err = f.mergePartitions()
	}
	return list[len(d.parts)], err
}

// mergePartitions merges the partitions here, and has all later ones merged here too.
func (f *Collector) mergePartitions() error {
	parts := f.detached.parts
	f.detached = detachedCategories{local: true}
	for _, part := range slices.Concat(parts[:]...) {
		if err := f.sum().AttachCategories(part, false); err != nil {
			return err
		}
	}
	return nil
}

// Partitions must be called when the Collectors of a job have decoded all their units. test may be nil. It returns the
// inputs for Reduce, each of whose results must be given to AddReduced once. It returns none if the Collectors are
// complete without that.
func Partitions(train, test *Collector) (inputs [][]byte, err error) {
	all := slices.DeleteFunc([]*Collector{train, test}, func(f *Collector) bool { return f == nil })
	if train.detached.bytes < fewPartitionBytes || slices.ContainsFunc(all, func(f *Collector) bool { return f.detached.local }) {
		for _, f := range all {
			if err := f.mergePartitions(); err != nil {
				return nil, err
			}
		}
		return nil, nil
	}
	for p := range feature.CategoryPartitions {
		c := stats.NewEncoder(nil)
		for _, f := range []*Collector{train, test} {
			var parts [][]byte
			if f != nil {
				parts, f.detached.parts[p], f.detached.bytes = f.detached.parts[p], nil, 0
			}
			c.Concat(parts)
		}
		inputs = append(inputs, c.Encoded())
	}
	return inputs, nil
}

// Reduce merges one of the Partitions. Any node may call it.
func Reduce(input []byte) ([]byte, error) {
	var sets [2][]byte
	if err := decodeList(sets[:], input); err != nil {
		return nil, err
	}
	sets, err := feature.ReduceCategories(sets)
	return encodeList(nil, sets[:]), err
}

// AddReduced adds a result of Reduce to the Collectors.
func AddReduced(train, test *Collector, result []byte) error {
	var sets [2][]byte
	if err := decodeList(sets[:], result); err != nil {
		return err
	}
	if err := train.sum().AttachCategories(sets[0], true); err != nil || test == nil {
		return err
	}
	return test.sum().AttachCategories(sets[1], true)
}
