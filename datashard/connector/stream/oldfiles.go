package stream

import (
	"cmp"
	"slices"
	"sort"

	"github.com/zeebo/xxh3"

	"parley/internal/param"
)

// recentFiles is how many files a position lists by name. Older ones are summarized in oldFiles.
const recentFiles = 1000

// oldFiles is the State of a directory's position. To keep positions small, it replaces the names of all but the most
// recent files by a digest. All files up to Newest, in order of modification time, have been read, and the digest
// reveals a file that appears among them later.
type oldFiles struct {
	Newest fileOrder `json:"newest,omitzero"`
	Count  int       `json:"count,omitempty"`
	Sum    uint64    `json:"sum,omitempty,string"` // of the hashes of their names
	// Changed is the latest listedFile.changed among them.
	Changed int64 `json:"changed,omitempty"`
	// Nested says that the digest has the files of all local subdirectories, and not only those of partitions.
	Nested bool `json:"nested,omitempty"`
	// Filter is a Bloom filter of the remote files from FilterFrom on. Remote files have no ctime, and Sum alone does
	// not identify a late file if others are deleted at the same time.
	Filter     []byte    `json:"filter,omitempty"`
	FilterFrom fileOrder `json:"filter_from,omitzero"`
}

// With these, the filter has at most 30 kB, and one false positive in 100,000.
const filterFiles, filterBytesPerFile, filterHashes = 10_000, 3, 16

// index sets Nested and, for a remote directory, rebuilds the Bloom filter from a listing. All its files up to Newest
// must have been read.
func (o *oldFiles) index(files []listedFile, remote bool) {
	o.Nested = true
	if !remote || o.Newest.Name == "" {
		return
	}
	files = files[:sort.Search(len(files), func(i int) bool { return !o.covers(files[i]) })]
	o.FilterFrom = fileOrder{}
	if len(files) > filterFiles {
		files = files[len(files)-filterFiles:]
		o.FilterFrom = files[0].fileOrder
	}
	o.Filter = make([]byte, (len(files)+8)*filterBytesPerFile)
	for _, f := range files {
		for _, bit := range o.filterBits(f) {
			o.Filter[bit/8] |= 1 << (bit % 8)
		}
	}
}

func (o *oldFiles) filterBits(f listedFile) (bits [filterHashes]uint64) {
	for i := range bits {
		bits[i] = xxh3.HashStringSeed(f.Name, uint64(f.tag)*filterHashes+uint64(i)) % uint64(8*len(o.Filter))
	}
	return bits
}

func (o *oldFiles) inFilter(f listedFile) bool {
	bits := o.filterBits(f)
	return !slices.ContainsFunc(bits[:], func(bit uint64) bool { return o.Filter[bit/8]&(1<<(bit%8)) == 0 })
}

// lacks reports whether a file was certainly not read, although it is not newer than Newest.
func (o *oldFiles) lacks(f listedFile) bool {
	return f.nested && !o.Nested || len(o.Filter) > 0 && f.compare(o.FilterFrom) >= 0 && !o.inFilter(f)
}

// takeUploadedAgain returns the files among fresh that were read before and have only been uploaded again, with the
// same ETag but a new time. It removes them from the digest.
func (o *oldFiles) takeUploadedAgain(covered, fresh []listedFile) []listedFile {
	if len(o.Filter) == 0 {
		return nil
	}
	again := slices.DeleteFunc(slices.Clone(fresh), func(f listedFile) bool { return !o.inFilter(f) })
	if sumOfNames(covered)+sumOfNames(again) != o.Sum {
		return nil
	}
	o.Sum -= sumOfNames(again)
	o.Count -= len(again)
	return again
}

func sumOfNames(files []listedFile) (sum uint64) {
	for _, f := range files {
		sum += xxh3.HashString(f.Name)
	}
	return sum
}

func (o *oldFiles) covers(f listedFile) bool {
	return o.Newest.Name != "" && f.compare(o.Newest) <= 0
}

func (o *oldFiles) add(f listedFile) {
	o.Count, o.Sum, o.Changed = o.Count+1, o.Sum+xxh3.HashString(f.Name), max(o.Changed, f.changed)
}

// reconcile compares the digest with covered, the files up to Newest that are listed now, and returns those that
// arrived late and are still unread. fresh are the newer files that the position does not name. It fails if it cannot
// tell which files are new, or if an old file was modified.
func (o *oldFiles) reconcile(root string, covered, fresh []listedFile) (late []listedFile, err error) {
	now := *o
	now.Count, now.Sum, now.Changed = 0, 0, 0
	var unchanged oldFiles
	var uncompressed uint64 // the hash sum of the late files' names without a compression suffix
	for _, f := range covered {
		if now.add(f); f.changed > o.Changed {
			late = append(late, f)
			uncompressed += xxh3.HashString(plainName(f.Name))
		} else {
			unchanged.add(f)
		}
	}
	hasHash := func(hash uint64) func(listedFile) bool {
		return func(f listedFile) bool { return xxh3.HashString(f.Name) == hash }
	}
	if now.Sum == o.Sum || unchanged.Sum+uncompressed == o.Sum {
		*o = now
		return nil, nil
	}
	if unchanged.Sum == o.Sum {
		return late, nil
	}
	if i := slices.IndexFunc(covered, hasHash(now.Sum-o.Sum)); i >= 0 {
		return covered[i : i+1], nil
	}
	touched := hasHash(o.Sum - now.Sum)
	if i := slices.IndexFunc(fresh, func(f listedFile) bool { return touched(f) || f.Name == o.Newest.Name }); i >= 0 {
		return nil, param.Errorf(param.Invalid, "%s: was modified long after it was read, and would be learned twice: restore its modification time or remove it, and put new rows into new files", root+fresh[i].Name)
	}
	if len(late) > 0 || now.Count >= o.Count {
		suspect := slices.MaxFunc(covered, func(a, b listedFile) int { return cmp.Compare(a.changed, b.changed) })
		return nil, param.Errorf(param.Invalid, "%s: is older than the last %d files that were read, and other old files have changed too, so it is not known which of them are new: touch the files that are new, or remove them", root+suspect.Name, recentFiles)
	}
	*o = now // files were deleted
	return nil, nil
}

// absorb adds the oldest files of a position to the digest until only keep remain, and returns their names. It stops
// before the first unread file.
func (o *oldFiles) absorb(offsets map[string]Offset, listed map[string]listedFile, unread []listedFile, keep int) (names []string) {
	if len(offsets) <= keep {
		return nil
	}
	var order []fileOrder
	for name, offset := range offsets {
		f, ok := listed[name]
		if !ok {
			f.fileOrder = fileOrder{markOf(offset).time, name}
		}
		order = append(order, f.fileOrder)
	}
	slices.SortFunc(order, fileOrder.compare)
	for _, oldest := range order[:len(order)-keep] {
		if len(unread) > 0 && oldest.compare(unread[0].fileOrder) >= 0 {
			break
		}
		if f, ok := listed[oldest.Name]; ok {
			if o.add(f); !o.covers(f) {
				o.Newest = oldest
			}
		}
		names = append(names, oldest.Name)
	}
	return names
}
