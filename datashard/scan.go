package datashard

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"

	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
)

// splitScan is what the scan finds in one split.
type splitScan struct {
	Layout     int          `json:",omitempty"` // index of its header in unitScan.Headers
	Rows       int64        `json:",omitempty"`
	Lines      int64        `json:",omitempty"`
	Unlabelled int64        `json:",omitempty"` // lines that were skipped for lack of a label
	Bytes      int64        `json:",omitempty"` // its share of plan.File.Bytes
	Hash       uint64       `json:",omitempty"` // the sum of a rowsHash
	ZeroID     bool         `json:",omitempty"` // a libsvm row has the feature id 0
	ZeroRows   int64        `json:",omitempty"` // how many have it, which earlier releases do not say
	Quotes     csv.Quotes   `json:",omitempty"`
	Filter     filterCounts `json:",omitzero"`
	Repeats    csv.Repeats  `json:",omitzero"` // its lines count within the split
	// Again says that its file has to be scanned again, as one split and with the dataset's separator.
	Again bool `json:",omitempty"`

	Labels labelCounts `json:"-"` // unitScan has those of all its splits
	header *fileHeader
	holder string
}

// digest identifies the header and the rows of a split.
func (s *splitScan) digest() uint64 {
	return xxh3.Hash(fmt.Appendf(nil, "%d %d %d %d %q", s.Hash, s.Rows, s.Lines, s.header.CRC, s.header.Names))
}

// unitScan is what the scan finds in consecutive splits. It goes to the trainer that assembles the
// manifest, so whatever is the same for many splits is there once.
type unitScan struct {
	Holder  string `json:",omitempty"`
	Headers []*fileHeader
	Splits  []splitScan
	Labels  labelCounts   // their File is an index into Splits, and their Line counts within that split
	Fields  *jsonl.Schema `json:",omitempty"`
}

// ErrNoRows reports an empty dataset.
var ErrNoRows = errors.New("no rows: give data with at least one")

func noRows(path string) error { return param.Errorf(param.Invalid, "%s: %w", path, ErrNoRows) }

// Scan finds the rows of the whole dataset in this process, cuts them into data shards and hashes them.
//
// Errors are Invalid and name file and line, or say that there are no rows; they are Corrupt when a file
// changed meanwhile.
func (sc *Scanner) Scan(ctx context.Context) (*ScanResult, error) {
	splits := sc.listed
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

// ScanUnit scans one unit of a listing, and returns its result for Assemble. holder is the address at
// which other trainers can ask this process for the rows.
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
func (sc *Scanner) Assemble(ctx context.Context, listing *plan.Manifest, results [][]byte, holder string) (*ScanResult, error) {
	if err := sc.listing.checkFiles(listing, listing.Splits); err != nil {
		return nil, err
	}
	all := new(unitScan)
	for i, text := range results {
		u, err := decodeUnitScan(text, len(listing.ScanUnit(i)))
		if err != nil {
			return nil, param.Errorf(param.Invalid, "%s: the result of scan unit %d is malformed: %w", sc.source.Path, i, err)
		}
		all.append(u)
	}
	if len(all.Splits) != len(listing.Splits) {
		return nil, param.Errorf(param.Invalid, "%s: %d of its %d splits were scanned", sc.source.Path, len(all.Splits), len(listing.Splits))
	}
	return sc.assemble(ctx, listing.Splits, all, holder)
}

func decodeUnitScan(text []byte, splits int) (*unitScan, error) {
	u := new(unitScan)
	if err := json.Unmarshal(text, u); err != nil {
		return nil, err
	}
	if len(u.Splits) != splits || !u.Labels.within(splits) {
		return nil, fmt.Errorf("it does not have %d splits", splits)
	}
	for i := range u.Splits {
		s := &u.Splits[i]
		s.holder = u.Holder
		if s.Again {
			continue
		}
		if s.Layout < 0 || s.Layout >= len(u.Headers) || u.Headers[s.Layout] == nil || s.Rows < 0 {
			return nil, fmt.Errorf("split %d has no header", i)
		}
		s.header = u.Headers[s.Layout]
	}
	return u, nil
}

// append adds the splits that follow, but not their headers.
func (u *unitScan) append(next *unitScan) {
	u.Labels.merge(&next.Labels, func(l plan.Label) (int, int64) { return len(u.Splits) + l.File, l.Line })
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
		each[i], err = sc.scanOnce(ctx, splits[i].SplitID)
		return err
	})
	if err != nil {
		return nil, err
	}
	all := new(unitScan)
	headers := newHeaderSet()
	for _, u := range each {
		if s := &u.Splits[0]; !s.Again {
			s.Layout = headers.add(s.header)
		}
		all.append(u)
	}
	all.Headers = headers.list
	return all, nil
}

// scanSplit scans one split.
func (sc *Scanner) scanSplit(ctx context.Context, id plan.SplitID) (*unitScan, error) {
	s, err := sc.splits.decode(ctx, id)
	if errors.Is(err, errUndivided) || sc.listing.mayNeedSeparator(id, err) {
		return &unitScan{Splits: []splitScan{{Again: true}}}, nil
	}
	if err != nil {
		return nil, err
	}
	u := &unitScan{Headers: []*fileHeader{s.header}, Splits: []splitScan{s.scan}, Labels: s.scan.Labels}
	if sc.listing.heads().infersFields() && sc.listed == nil && sc.source.Like == nil {
		u.Fields, err = sc.listing.heads().readSplitFields(ctx, s.data, id)
	}
	return u, err
}
