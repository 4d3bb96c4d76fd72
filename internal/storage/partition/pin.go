package partition

import (
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"path"
	"slices"
	"strings"
)

// A pin identifies the files that a job has listed. Nodes that list the dataset later, a refit and a resumed job read
// these files, whatever has been added since. It is a part of the job, so it has short hashes instead of names.
type pin struct {
	values map[string]bool // of the outermost key
	files  map[string]bool
}

const (
	// hashLength is that of a hash in base64. With 48 bits, a new file is mistaken for one of 50,000 once in 5 billion
	// times.
	hashLength = 8
	// mostPinned bounds the hashes of a pin, since a job has at most 1 MiB for two datasets. Of a dataset with more
	// files, only the partitions are pinned.
	mostPinned = 50_000
)

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:])[:hashLength]
}

// hash identifies a file within its dataset, wherever that is mounted.
func (f File) hash() string { return shortHash(f.Path.String() + "/" + path.Base(f.Name)) }

// PinOf returns the Rules.Pin that selects these files again. It is empty if they are not partitioned, or if they have
// too many partitions.
func PinOf(files []File) string {
	p := pin{values: map[string]bool{}, files: map[string]bool{}}
	for _, f := range files {
		if len(f.Path.Keys) == 0 {
			return ""
		}
		p.values[shortHash(f.Path.Values[0])] = true
		p.files[f.hash()] = true
	}
	if len(p.values)+len(p.files) > mostPinned {
		p.files = nil
	}
	if len(p.values) == 0 || len(p.values) > mostPinned {
		return ""
	}
	join := func(hashes map[string]bool) string { return strings.Join(slices.Sorted(maps.Keys(hashes)), "") }
	return join(p.values) + "." + join(p.files)
}

func decodePin(text string) *pin {
	values, files, ok := strings.Cut(text, ".")
	if !ok {
		return nil
	}
	split := func(hashes string) map[string]bool {
		set := map[string]bool{}
		for ; len(hashes) >= hashLength; hashes = hashes[hashLength:] {
			set[hashes[:hashLength]] = true
		}
		return set
	}
	return &pin{values: split(values), files: split(files)}
}

// restrict clears keep for the files that are not pinned. If some pinned files are gone, it changes nothing: they may
// have been compacted into others with the same rows, which the data hash will show.
func (p *pin) restrict(keep []bool, files []File) {
	pinned, found := make([]bool, len(files)), map[string]bool{}
	for i, f := range files {
		if hash := f.hash(); keep[i] && p.files[hash] {
			pinned[i] = true
			found[hash] = true
		}
	}
	if len(p.files) > 0 && len(found) == len(p.files) {
		copy(keep, pinned)
	}
}
