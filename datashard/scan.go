package datashard

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"parley/datashard/cachekey"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/jsonl"
	"parley/datashard/rowindex"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file has the scan, which counts and hashes the rows of each split, a part of a file that one trainer can decode
// by itself. It makes no features, but notes the labels and first ids of libsvm and vw rows, and the field names of
// jsonl. One process scans all with Scan. In a cluster the splits are grouped into units, and node/agent is the caller:
// any trainer scans a unit with ScanUnit, and so becomes the holder of its splits, from which the others get the rows.
// One trainer then joins the results with Assemble. Both ways end in the private method assemble, which builds the
// manifest. The scans of unchanged files are cached.
//
// sc.openedSplits is nil unless the scanner comes from Open, which has already divided the files and read their
// columns. Source.Like is set for a later segment of a stream, and is the manifest of the stream's first rows, whose
// columns the segment takes. In both cases the scan need not look for the fields of jsonl.

// unitScan is what the scan finds in consecutive splits. It goes to the trainer that assembles the
// manifest, so whatever is the same for many splits is there once.
type unitScan struct {
	Holder  string               `json:",omitempty"` // the address of the trainer that has scanned them, or empty
	Headers []*fileheader.Header // the distinct headers of their files, which Scan.Layout refers to
	Splits  []rowindex.Scan      // one for each split, in order
	Labels  rowindex.LabelCounts // their File is an index into Splits, and their Line counts within that split
	Fields  *jsonl.Schema        `json:",omitempty"` // the fields in all lines of jsonl; nil if they were not looked for
}

// ErrNoRows reports an empty dataset.
var ErrNoRows = errors.New("no rows: give data with at least one")

// noRowsError returns ErrNoRows for the dataset at a path, as an Invalid error.
func noRowsError(path string) error { return param.Errorf(param.Invalid, "%s: %w", path, ErrNoRows) }

// Scan finds the rows of the whole dataset in this process, cuts them into data shards and hashes them.
//
// Errors are Invalid and name file and line, or say that there are no rows; they are Corrupt when a file
// changed meanwhile.
func (sc *Scanner) Scan(ctx context.Context) (*ScanResult, error) {
	splits := sc.openedSplits
	if splits == nil {
		listing, err := sc.listing.Divide(ctx)
		if err != nil {
			return nil, err
		}
		splits = listing.Splits
	}
	all, err := sc.scanSplits(ctx, splits)
	if err != nil {
		return nil, err
	}
	return sc.assemble(ctx, splits, all, "")
}

// ScanUnit scans one unit of a listing, which is a result of Listing.Divide, and returns its result for Assemble.
// holder is the address at which other trainers can ask this process for the rows.
func (sc *Scanner) ScanUnit(ctx context.Context, listing *plan.Manifest, number int, holder string) ([]byte, error) {
	if err := sc.listing.checkFiles(listing, listing.ScanUnit(number)); err != nil {
		return nil, err
	}
	u, err := sc.scanSplits(ctx, listing.ScanUnit(number))
	if err != nil {
		return nil, err
	}
	u.Holder = holder
	return json.Marshal(u)
}

// Assemble returns the manifest that Scan would, given the results of all units of a listing. If a file
// has to be scanned again, this process does that, and holder is its address.
func (sc *Scanner) Assemble(ctx context.Context, listing *plan.Manifest, results [][]byte,
	holder string) (*ScanResult, error) {
	if err := sc.listing.checkFiles(listing, listing.Splits); err != nil {
		return nil, err
	}
	all := new(unitScan)
	for i, text := range results {
		u, err := decodeUnitScan(text, len(listing.ScanUnit(i)))
		if err != nil {
			return nil, param.Errorf(param.Invalid, "%s: the result of scan unit %d is malformed: %w", sc.source.Path,
				i, err)
		}
		all.append(u)
	}
	if len(all.Splits) != len(listing.Splits) {
		return nil, param.Errorf(param.Invalid, "%s: %d of its %d splits were scanned", sc.source.Path, len(all.Splits),
			len(listing.Splits))
	}
	return sc.assemble(ctx, listing.Splits, all, holder)
}

// decodeUnitScan decodes and checks the JSON of a unitScan, which must have the given number of splits. It comes from
// the network or from a cache.
func decodeUnitScan(text []byte, splits int) (*unitScan, error) {
	u := new(unitScan)
	if err := json.Unmarshal(text, u); err != nil {
		return nil, err
	}
	if len(u.Splits) != splits || !u.Labels.Within(splits) {
		return nil, fmt.Errorf("it does not have %d splits", splits)
	}
	for i := range u.Splits {
		s := &u.Splits[i]
		s.Holder = u.Holder
		if s.Again { // its file must be scanned again (see scanSplit), so it has no header yet
			continue
		}
		if s.Layout < 0 || s.Layout >= len(u.Headers) || u.Headers[s.Layout] == nil || s.Rows < 0 {
			return nil, fmt.Errorf("split %d has no header", i)
		}
		s.Header = u.Headers[s.Layout]
	}
	return u, nil
}

// append adds the splits that follow, but not their headers.
func (u *unitScan) append(next *unitScan) {
	// A label's first place is given by the index of its split (File), which must now count the earlier splits too.
	u.Labels.Merge(&next.Labels, func(l plan.Label) (int, int64) { return len(u.Splits) + l.File, l.Line })
	u.Splits = append(u.Splits, next.Splits...)
	if next.Fields != nil {
		u.Fields = cmp.Or(u.Fields, new(jsonl.Schema))
		u.Fields.Merge(next.Fields)
	}
}

// scanSplits scans splits in parallel. If some fail, the error is that of the first of them.
func (sc *Scanner) scanSplits(ctx context.Context, splits []plan.Split) (*unitScan, error) {
	each := make([]*unitScan, len(splits))
	err := parallel.Try(ctx, len(splits), func(ctx context.Context, i int) (err error) {
		each[i], err = sc.scanUnlessCached(ctx, splits[i].SplitID)
		return err
	})
	if err != nil {
		return nil, err
	}
	all := new(unitScan)
	headers := fileheader.NewSet()
	for _, u := range each {
		if s := &u.Splits[0]; !s.Again {
			s.Layout = headers.Add(s.Header)
		}
		all.append(u)
	}
	all.Headers = headers.List
	return all, nil
}

// scanSplit scans one split. If its file has to be read as a whole, or with another separator, the result has only
// Again set, and assemble scans the file again.
func (sc *Scanner) scanSplit(ctx context.Context, id plan.SplitID) (*unitScan, error) {
	s, err := sc.splits.decode(ctx, id)
	// ErrUndivided says that the file can only be read from its beginning. mayNeedSeparator holds for a csv file with
	// an invalid header, which may be readable with the separator of the files before it.
	if errors.Is(err, rowindex.ErrUndivided) || sc.listing.mayNeedSeparator(id, err) {
		return &unitScan{Splits: []rowindex.Scan{{Again: true}}}, nil
	}
	if err != nil {
		return nil, err
	}
	u := &unitScan{Headers: []*fileheader.Header{s.Header}, Splits: []rowindex.Scan{s.Scan}, Labels: s.Scan.Labels}
	if sc.listing.headerReader().InfersFields() && sc.openedSplits == nil && sc.source.Like == nil {
		u.Fields, err = sc.listing.headerReader().ReadSplitFields(ctx, s.Data, id)
	}
	return u, err
}

// scanUnlessCached returns the cached scan of a split if its file is unchanged since then, and scans it
// otherwise. After a cached scan, the split is decoded only if rows are missing from the cache too.
func (sc *Scanner) scanUnlessCached(ctx context.Context, id plan.SplitID) (*unitScan, error) {
	text, keep := sc.cachedScan(id)
	if u, err := decodeUnitScan(text, 1); err == nil { // a miss has no text, and fails here
		return u, nil
	}
	u, err := sc.scanSplit(ctx, id)
	if err != nil || keep == nil || !sc.listing.files[id.File].IsUnchanged() {
		return u, err
	}
	// The scan of a file with vectors, which are cells with a list of numbers, is not cached: their lengths depend on
	// the other files.
	hasVectors := len(u.Headers) > 0 && len(u.Headers[0].Unpacked.Vectors) > 0
	if text, err := json.Marshal(u); err == nil && !hasVectors {
		keep(text)
	}
	return u, nil
}

// cachedScan returns the JSON of a split's cached scan. On a miss it returns a function that stores one instead, or nil
// if the scan must not be cached. Files with a separate file of labels or words have none.
func (sc *Scanner) cachedScan(id plan.SplitID) (text []byte, keep func(text []byte)) {
	f := &sc.listing.files[id.File]
	path := f.Path
	err := error(nil)
	if f.Object == nil { // a local file, and not one in an object store
		path, err = filepath.Abs(path)
	}
	// Blocks is the cache on disk. A file is cacheable if it has a version, and is not one of many tiny local files.
	if err != nil || sc.listing.options.Blocks == nil || !f.IsCacheable(len(sc.listing.files)) ||
		sc.source.Labels != "" || sc.source.Vocab != "" {
		return nil, nil
	}
	source, err := sc.sourceKey()
	if err != nil { // Scanner.Loader reports the malformed transform
		return nil, nil
	}
	// version identifies the file's content. changed is the time of its last change: if that is very recent, a further
	// change might leave version the same, so nothing is stored.
	version, changed := f.Version()
	var spelled []string
	if like := sc.source.Like; like != nil { // the header's names are spelled like those of the stream's first rows
		spelled = like.Names
	}
	// keyNames are the keys of key=value directories, which become columns. An empty csv file is valid only among
	// several, and a scanner from Open leaves out the fields of jsonl, so both facts are in the key too.
	key, _ := cachekey.Of([]any{cachekey.Generation, source, spelled, sc.listing.keyNames,
		len(sc.listing.files) > 1, sc.openedSplits != nil,
		path, version, id.Part, id.Parts, id.ByRows, id.Separator}) // these types always marshal
	return sc.listing.options.recall(key, changed)
}
