package hbase

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
	"parley/internal/rows/table"
)

// filled returns a gateway with the rows 10 to 99, and a request for them.
func filled(t *testing.T) (*gateway, store.Request) {
	g := newGateway(t)
	for i := 10; i < 100; i++ {
		g.rows[fmt.Sprint(i)] = map[string]string{"f:x": "1", "f:y": "2"}
	}
	return g, store.Request{URL: job.Location(g.address()), Table: "t"}
}

// TestScannerEndsEarly: the gateway answers a failed scanner as one that has no more rows.
func TestScannerEndsEarly(t *testing.T) {
	for _, key := range []string{"10", "25", "30", "99"} {
		g, r := filled(t)
		r.Parts = 3
		x := opener.Open(t, r)
		g.broken = map[string]int{key: 1}
		if got := storetest.Rows(t, x); len(got) != 90 || !slices.IsSorted(got) {
			t.Errorf("a passing failure at %s: %d rows of 90", key, len(got))
		}
		g.broken[key] = 100
		var failed []string
		for part := range x.Parts() {
			if err := x.Read(t.Context(), part, func(*table.Batch) error { return nil }); err != nil {
				failed = append(failed, err.Error())
			}
		}
		if len(failed) == 0 || !strings.Contains(failed[0], `but there are rows up to "99": a file may be corrupt`) {
			t.Errorf("a lasting failure at %s: %q", key, failed)
		}
	}
}

func TestFilteredScannerEndsEarly(t *testing.T) {
	g, r := filled(t)
	r.Where, r.Parts = anyRow, 2
	x := opener.Open(t, r)
	g.broken = map[string]int{"45": 2}
	if got := storetest.Rows(t, x); len(got) != 90 {
		t.Errorf("a passing failure: %d rows of 90", len(got))
	}
	g.broken["75"] = 100
	err := x.Read(t.Context(), 1, func(*table.Batch) error { return nil })
	if err == nil || !strings.Contains(err.Error(), `ends at the key "74"`) {
		t.Errorf("a lasting failure: %v", err)
	}
}

func TestRangeWithinPrefix(t *testing.T) {
	for _, c := range []struct{ prefix, start, end, wantStart, wantEnd string }{
		{"ab", "", "", "ab", "ac"},
		{"ab", "ab5", "ab7", "ab5", "ab7"},
		{"a\xff", "", "c", "a\xff", "b"},
		{"\xff", "", "", "\xff", ""},
		{"", "a", "", "a", ""},
	} {
		filter := fmt.Sprintf(`{"type": "PrefixFilter", "value": %q}`, base64.StdEncoding.EncodeToString([]byte(c.prefix)))
		got := keyRange{[]byte(c.start), []byte(c.end)}.withinPrefixOf(filter)
		if string(got.start) != c.wantStart || string(got.end) != c.wantEnd {
			t.Errorf("%q: got %q", c, got)
		}
	}
}

func TestEmptyTable(t *testing.T) {
	if got := storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location(newGateway(t).address()), Table: "t", Parts: 3})); len(got) != 0 {
		t.Errorf("got %q", got)
	}
}

// TestTimestampsOfTheFuture: clients may give cells any timestamp. Such a table has no snapshot.
func TestTimestampsOfTheFuture(t *testing.T) {
	for _, keep := range []string{"TRUE", "FALSE"} {
		for _, stamp := range []int64{time.Now().UnixMicro(), time.Now().Add(time.Hour).UnixMilli()} {
			g, r := filled(t)
			g.keep, g.stamps = keep, map[string]int64{"50": stamp}
			x := opener.Open(t, r)
			if got := storetest.Rows(t, x); len(got) != 90 || x.Snapshot() != "" {
				t.Errorf("KEEP_DELETED_CELLS %s, timestamp %d: %d rows of 90, snapshot %q", keep, stamp, len(got), x.Snapshot())
			}
		}
	}
}

func TestReadOnlyGateway(t *testing.T) {
	g, r := filled(t)
	g.readOnly = true
	opener.Fails(t, r.URL.Full(), map[string]store.Request{"the gateway forbids scanners, as a read-only gateway does: use a gateway without hbase.rest.readonly": r})
}
