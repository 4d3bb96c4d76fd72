package hbase

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"parley/internal/rows/table"
)

// When a scanner fails, such as at a corrupt file or at a region that stays offline, the gateway
// only logs the error, and answers as it does after the last row. So the end of a scanner proves
// nothing. The functions here find out whether all rows have come.

// scanProgress is how far the scanners of a part have come.
type scanProgress struct {
	next []byte // the first key that was not read yet
	rows int64
}

// note counts a piece.
func (p *scanProgress) note(of rowFragment) {
	if of.first {
		p.next, p.rows = append(append(p.next[:0], of.key...), 0), p.rows+1
	}
}

// isBehind reports whether the scan has passed a key. It is true for nil, the last key of an empty table.
func (p *scanProgress) isBehind(key []byte) bool { return key == nil || bytes.Compare(p.next, key) > 0 }

// scanAll calls do for all rows in a range that pass the table's filter.
func (t *Table) scanAll(ctx context.Context, in keyRange, do func(rowFragment) error) error {
	if t.where != "" {
		return t.scanFiltered(ctx, in, do)
	}
	return t.scanEveryRow(ctx, in, "", do)
}

// scanEveryRow calls do for all rows in a range, through a filter that drops none of them, or "". The scan only counts as
// complete once it has seen a row beyond the range, or the table's last row. Until then it starts new scanners where the
// previous one stopped, and fails if they make no progress.
func (t *Table) scanEveryRow(ctx context.Context, in keyRange, filter string, do func(rowFragment) error) error {
	at := scanProgress{next: slices.Clone(in.start)}
	var before []byte // the last key of the table at the attempt before
	for {
		goal, err := t.lastKey(ctx)
		if err != nil || at.isBehind(goal) {
			return err
		}
		rows, passed := at.rows, false
		if err := t.scan(ctx, scannerSpec{StartRow: at.next, Filter: filter, EndTime: t.end}, func(p rowFragment) error {
			if passed = in.endsBefore(p.key); passed {
				return errEnough
			}
			at.note(p)
			return do(p)
		}); err != nil || passed || at.isBehind(goal) {
			return err
		}
		if at.rows == rows && bytes.Equal(goal, before) { // else the last row may have been deleted meanwhile
			return fmt.Errorf("%s: the scan of the table %s ends at the key %s, but there are rows up to %s: a file may be corrupt or a region offline; see the gateway's log", t.server.Address, table.Quote(t.name), table.Quote(bytes.TrimSuffix(at.next, []byte{0})), table.Quote(goal))
		}
		before = goal
	}
}

// firstCells is the filter that leaves one cell of each row.
const firstCells = `{"type": "FirstKeyOnlyFilter"}`

// scanFiltered is scanAll for a table with a filter. A filter may drop the last rows, so the end of its scanner proves
// nothing. A scan of the keys after the last match then shows that the rest can be read, and new scanners get past a
// transient failure, until one finds nothing more.
func (t *Table) scanFiltered(ctx context.Context, in keyRange, do func(rowFragment) error) error {
	// These filters would return more rows with every new scanner, so only one is used.
	once := strings.Contains(t.where, `"PageFilter"`) || strings.Contains(t.where, `"RandomRowFilter"`)
	in = in.withinPrefixOf(t.where)
	at := scanProgress{next: slices.Clone(in.start)}
	isReadable := false
	for !in.endsBefore(at.next) {
		rows := at.rows
		spec := scannerSpec{StartRow: at.next, EndRow: in.end, Filter: t.where, EndTime: t.end}
		err := t.scan(ctx, spec, func(p rowFragment) error {
			at.note(p)
			return do(p)
		})
		if err != nil || isReadable && at.rows == rows {
			return err
		}
		if !isReadable {
			err = t.scanEveryRow(ctx, keyRange{at.next, in.end}, firstCells, func(rowFragment) error { return nil })
			isReadable = true
		}
		if err != nil || once {
			return err
		}
	}
	return nil
}

// endsBefore reports whether a key is beyond the range.
func (r keyRange) endsBefore(key []byte) bool {
	return len(r.end) > 0 && bytes.Compare(key, r.end) >= 0
}

// withinPrefixOf narrows a range to the keys that a filter can match, if that is a PrefixFilter. The rest of a large table
// then need not be read.
func (r keyRange) withinPrefixOf(filter string) keyRange {
	var f struct {
		Type  string
		Value []byte
	}
	if json.Unmarshal([]byte(filter), &f) != nil || f.Type != "PrefixFilter" {
		return r
	}
	if bytes.Compare(f.Value, r.start) > 0 {
		r.start = f.Value
	}
	end := slices.Clone(f.Value)
	for len(end) > 0 && end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	if len(end) > 0 {
		end[len(end)-1]++
		if !r.endsBefore(end) {
			r.end = end
		}
	}
	return r
}

// lastKey returns the key of the table's last row, nil if there is none. It uses a stateless scan,
// which does report errors, but is too slow for all rows and takes no binary keys as bounds.
func (t *Table) lastKey(ctx context.Context) (key []byte, err error) {
	query := url.Values{"reversed": {"true"}, "limit": {"1"}, "filter": {"FirstKeyOnlyFilter() AND KeyOnlyFilter()"}}
	if t.end != 0 {
		query.Set("endtime", strconv.FormatInt(t.end, 10))
	}
	answer, err := t.server.Do(ctx, http.MethodGet, t.path("/*?"+query.Encode()), nil, "Accept", "application/x-protobuf")
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		return nil, t.refused(answer)
	}
	defer answer.Body.Close()
	const lengthBytes = 2 // before the message
	if _, err := io.CopyN(io.Discard, answer.Body, lengthBytes); err == io.EOF {
		return nil, nil
	} else if err != nil {
		return nil, t.server.Lost(err)
	}
	r := rowDecoder{t: t, do: func(p rowFragment) error { key = slices.Clone(p.key); return nil }}
	err = r.read(answer.Body)
	return key, err
}
