package agent

import (
	"context"
	"fmt"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
)

// scan responds to the order to find the rows of a job's data.
func (w *jobData) scan(m *parleyv1.Scan) {
	w.peers.update(nil, m.GetPass())
	w.group.Go(func() {
		response, err := w.scanned(m)
		if err != nil {
			response = &parleyv1.Scanned{Fault: parleyv1.FaultOf(err)}
		}
		w.send(response)
	})
}

// scanned assembles the manifests if the order has the results of a shared scan. Otherwise it lists
// the data for such a scan, or scans small data by itself.
func (w *jobData) scanned(m *parleyv1.Scan) (*parleyv1.Scanned, error) {
	j, err := job.Decode(m.GetSpec())
	if err != nil {
		return nil, err
	}
	if j, err = w.user.described(j); err != nil {
		return nil, err
	}
	if err := w.open(j); err != nil {
		return nil, err
	}
	if m.GetTrain() == nil && w.scansInUnits() {
		return w.listings(j)
	}
	train, err := w.manifest(w.train, m.GetTrain(), w.tables[0])
	if err == nil && j.MayHaveCounts() {
		err = train.DetectCounts(w.ctx, j.Data.Weight)
	}
	if err != nil {
		return nil, fmt.Errorf("data.train: %w", err)
	}
	train.GuessTimes(w.ctx)
	_, tunes := method.HooksOf(j).(tuner)
	train.Manifest.Unsampled = j.Model.About().Supervised() || tunes || programOf(j) != nil
	train.Manifest.Program = programOf(j)
	response := &parleyv1.Scanned{Train: rpc.Pack(train.Manifest), Fit: train.NeedsFit()}
	if w.test == nil {
		return response, nil
	}
	if j.Task == nil {
		w.test.SpellLike(train.Manifest)
	}
	test, err := w.manifest(w.test, m.GetTest(), w.tables[1])
	if err == nil && j.Task == nil { // in a scoring task, each dataset is read by its own model
		err = test.ReadLike(train.Manifest)
	}
	if err != nil {
		return nil, fmt.Errorf("data.test: %w", err)
	}
	response.Test = rpc.Pack(test.Manifest)
	return response, nil
}

// scansInUnits reports whether the coordinator deals the scan to the trainers in units. The trainers of one process share
// their datasets and gain nothing from that, except that a long scan then shows its progress.
func (w *jobData) scansInUnits() bool {
	const longScanBytes, leastUnits = 128 << 20, 8
	l := w.train.Listing()
	if !w.agent.config.Embedded || !l.WorthSharing() {
		return l.WorthSharing()
	}
	if l.StoredBytes() < longScanBytes {
		return false
	}
	listing, err := l.Divide(w.ctx)
	return err == nil && listing.ScanUnits() >= leastUnits
}

// holder returns the plan.Split.Holder of the splits that this trainer decodes.
func (w *jobData) holder() string {
	if w.agent.config.Embedded {
		return ""
	}
	return w.agent.config.Bind
}

// listings returns the listings of the datasets, with the versions of tables that all trainers must read.
func (w *jobData) listings(j *job.Job) (*parleyv1.Scanned, error) {
	train, err := w.train.Listing().Divide(w.ctx)
	if err != nil {
		return nil, fmt.Errorf("data.train: %w", err)
	}
	train.SetTable(w.tables[0])
	train.Program = programOf(j)
	response := &parleyv1.Scanned{Train: rpc.Pack(train), Listed: true}
	if w.test == nil {
		return response, nil
	}
	test, err := w.test.Listing().Divide(w.ctx)
	if err != nil {
		return nil, fmt.Errorf("data.test: %w", err)
	}
	test.SetTable(w.tables[1])
	if !w.test.Listing().WorthSharing() {
		test.Splits = nil // no units: the trainer that assembles scans it
	}
	response.Test = rpc.Pack(test)
	return response, nil
}

// manifest assembles the manifest of a dataset from the results of its units, or scans it if there are none.
func (w *jobData) manifest(d *datashard.Scanner, shared *parleyv1.SharedScan, table *plan.TableVersion) (scan *datashard.ScanResult, err error) {
	listing := &plan.Manifest{Table: table}
	if shared != nil {
		if err := rpc.Unpack(shared.GetListing(), listing); err != nil {
			return nil, err
		}
	}
	if listing.Splits == nil {
		scan, err = d.Scan(w.ctx)
	} else {
		scan, err = d.Assemble(w.ctx, listing, shared.GetResults(), w.holder())
	}
	if err != nil {
		return nil, err
	}
	// This node may have opened the pinned job, so the listing knows more about the table.
	if shared != nil {
		scan.Manifest.Table = nil
	}
	scan.Manifest.SetTable(listing.Table)
	return scan, nil
}

// scanUnits scans the units of an order, whose manifests are listings.
func (w *jobData) scanUnits(m *parleyv1.Fit) error {
	var train, test plan.Manifest
	err := rpc.Unpack(m.GetTrain(), &train)
	if err == nil && len(m.GetTest()) > 0 {
		err = rpc.Unpack(m.GetTest(), &test)
	}
	if err != nil {
		return fmt.Errorf("listing: %w", err)
	}
	return w.eachUnit(m.GetUnits(), func(ctx context.Context, u plan.Unit) ([]byte, any, error) {
		d, listing, key := w.train, &train, "data.train"
		if u.Set == plan.SetScanTest {
			d, listing, key = w.test, &test, "data.test"
		}
		if d == nil {
			return nil, nil, param.Errorf(param.Invalid, "there is no unit %d of %s", u.Number, key)
		}
		result, err := d.ScanUnit(ctx, listing, u.Number, w.holder())
		return result, nil, wrap(key, err)
	})
}
