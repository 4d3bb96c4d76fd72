package coordinator

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"parley/internal/param"
	"parley/internal/plan"
)

// listing has one split for each file of these sizes.
func listing(sizes ...int64) *plan.Manifest {
	m := new(plan.Manifest)
	for i, size := range sizes {
		m.Files = append(m.Files, plan.File{Path: fmt.Sprint(i), Stored: size})
		m.Splits = append(m.Splits, plan.Split{SplitID: plan.SplitID{File: i, Parts: 1}})
	}
	return m
}

// scanAll responds to a trainer's orders to scan, and returns the numbers of the units.
func (f *fixture) scanAll(node param.NodeID) (numbers []int) {
	orders := f.rules[node].inbox
	f.rules[node].inbox = nil
	for _, o := range orders {
		for _, u := range unitsToFit(o) {
			numbers = append(numbers, u.Number)
			f.Step(f.now, node, FitResponse{Unit: u, Fit: fmt.Appendf(nil, "%d by %s", u.Number, node)})
		}
	}
	f.route()
	return numbers
}

// TestSharedScan: units are dealt in runs of equal size, those of a lost trainer are dealt again, and the
// results go to one trainer in order, again if that one is lost.
func TestSharedScan(t *testing.T) {
	f := start(t, parse(t), 1, 3)
	f.Step(f.now, f.scan.scanner, ScanResponse{Train: listing(300, 100, 100, 100, 150, 150), Listed: true})
	f.route()
	if got := f.scanAll("t1"); !slices.Equal(got, []int{0}) {
		t.Errorf("t1 scans %v", got)
	}
	f.leave("t3")
	if got := slices.Concat(f.scanAll("t1"), f.scanAll("t2")); !slices.Equal(got, []int{4, 1, 2, 3, 5}) {
		t.Errorf("t1 and t2 scan %v", got)
	}
	f.leave(string(f.scan.scanner))
	order := f.sent[len(f.sent)-1]
	if order.Message.GetScan() == nil || order.Listings.Train == nil || order.To != f.scan.scanner || f.Phase() != Scanning {
		t.Fatalf("phase %s, order %+v", f.Phase(), order)
	}
	if got, want := fmt.Sprintf("%s", order.Listings.Train.Results), "[0 by t1 1 by t2 2 by t2 3 by t2 4 by t1 5 by t2]"; got != want {
		t.Errorf("results %s, want %s", got, want)
	}
	f.run(Training)
	if f.Phase() != Training || f.SharesScan() {
		t.Errorf("phase %s", f.Phase())
	}
}

func TestMalformedListing(t *testing.T) {
	f, m := start(t, parse(t), 1, 1), listing(1, 1)
	m.Splits[1].File = 2
	f.Step(f.now, f.scan.scanner, ScanResponse{Train: m, Listed: true})
	f.failed("malformed listing")
}

func TestJoinedPartsAreSharedEvenly(t *testing.T) {
	for _, c := range []struct {
		files, cores int
		byRows       bool
		want         int // parts of each file
	}{{4, 8, true, 2}, {12, 8, true, 2}, {8, 8, true, 1}, {4, 3, true, 3}, {4, 128, true, 5}, {4, 8, false, 5}} {
		listing, want := new(plan.Manifest), []plan.Split(nil)
		for file := range c.files {
			for part := range 5 {
				listing.Splits = append(listing.Splits, plan.Split{SplitID: plan.SplitID{File: file, Part: part, Parts: 5, ByRows: c.byRows}})
				if part < c.want {
					want = append(want, plan.Split{SplitID: plan.SplitID{File: file, Part: part, Parts: c.want, ByRows: c.byRows}})
				}
			}
		}
		if got := joinParts(listing, c.cores); !reflect.DeepEqual(got, want) {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
