package coordinator

// This file lets a resumed job take its fitted data from a checkpoint, in place of the phase Fitting. The fitted data is
// the final manifests, with the transform, the statistics and the boundaries of data.split. So the job does not depend
// on this release fitting as the one that began it, and reads its rows only to check their hash.
//
// A server reads for the job: first the list of checkpoints, and then the files of one. The first file has the
// manifests, and each further one a part of their dictionaries. If no checkpoint is of these settings and rows, or it is
// from a release that stored no fitted data, the job fits them. The hash of its plan then decides whether it can resume.

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// RecallResponse is the response to the order Recall. It has one of Found, Data, Part and Err.
type RecallResponse struct {
	// Found is as in ProbeStorageResponse.
	Found []FoundCheckpoint
	// Data is the content of the first file, and Part that of a later one.
	Data *FittedData
	Part *dictionary.Part
	Err  error
}

// FittedData has the final manifests of a job, without the places of its rows.
type FittedData struct {
	// Test is nil if the job has no test data.
	Train, Test *plan.Manifest
	// Join completes both, given the parts of Train.PartNames.
	Join func([]*dictionary.Part) error
}

// dataRecall is the state of reading the fitted data.
type dataRecall struct {
	// scan has the manifests of the rows as they are now.
	scan ScanResponse
	// server has the pending order, or is "" if that is still to be sent.
	server param.NodeID
	// from is the chosen checkpoint, and nil before the list has come.
	from *FoundCheckpoint
	// data and parts have the files that were read so far.
	data  *FittedData
	parts []*dictionary.Part
}

// startFitting begins the phase Fitting, with the fitted data of a checkpoint if the job may have one.
func (t *trainingWorkflow) startFitting(scan ScanResponse) {
	if b := t.checkpoints; b.offReason != "" || !b.searchesCheckpoints() {
		t.fitter.start(scan)
		return
	}
	t.recall = &dataRecall{scan: scan}
	t.fitter.begin(&featureFit{trainScan: scan.Train, testScan: scan.Test, concluding: true})
}

// askToRecall sends the next order, unless one is pending.
func (t *trainingWorkflow) askToRecall() {
	r := t.recall
	if r.server != "" {
		return
	}
	servers := t.placement.wantedServers()
	if len(servers) == 0 {
		t.fitAnew(nil)
		return
	}
	o := new(parleyv1.Recall)
	if r.from != nil {
		o.From = r.from.name()
	}
	if r.data != nil {
		o.File = uint32(1 + len(r.parts))
	}
	r.server = servers[0].Node
	t.send(r.server, o)
}

// applyRecalled passes the response to a workflow that waits for it.
func applyRecalled(m *Machine, from *member, r RecallResponse) {
	if t, trains := m.flow.(*trainingWorkflow); trains && t.recall != nil && t.recall.server == from.Node {
		t.recalled(r)
	}
}

// recalled takes the response to askToRecall.
func (t *trainingWorkflow) recalled(response RecallResponse) {
	r := t.recall
	r.server = ""
	switch {
	case r.from == nil: // if the location cannot be read, its probe will say so
		if r.from = t.withFittedData(response.Found); r.from == nil {
			t.fitAnew(nil)
		}
		return
	case response.Err != nil:
		t.fitAnew(response.Err)
		return
	case response.Data == nil && response.Part == nil:
		t.fitAnew(errors.New("a file is empty"))
		return
	case r.data != nil:
		r.parts = append(r.parts, response.Part)
	case !response.Data.Train.HasRowsOf(r.scan.Train) || !response.Data.Test.HasRowsOf(r.scan.Test):
		t.fitAnew(nil)
		return
	case r.from.FirstFit != nil && t.firstFit == nil: // the second fit will read the files again
		t.announceRecall(response.Data)
		t.emit(profileEvent(t.scan.scanner, r.scan.Train, r.scan.Test))
		t.beginSecondFit(r.from.FirstFit)
		return
	default:
		r.data = response.Data
	}
	if len(r.parts) == len(r.data.Train.PartNames()) {
		t.finishRecall(r)
	}
}

// withFittedData returns the best of some checkpoints whose fitted data is for this job and fit, or nil.
func (t *trainingWorkflow) withFittedData(found []FoundCheckpoint) *FoundCheckpoint {
	hasSettings := func(spec []byte) bool {
		j, err := job.Decode(spec)
		return err == nil && t.submitted.SameSettings(j)
	}
	for _, f := range slices.Backward(found) {
		isOfFit := f.FirstFit == nil || t.job.Data.Refits() && t.comparesAlike(f.FirstFit)
		if t.firstFit != nil {
			isOfFit = f.FirstFit != nil && f.FirstFit.Plan == t.firstFit.Plan && reflect.DeepEqual(f.FirstFit.Goal, t.firstFit.Goal)
		}
		isFinished := f.Optional && t.job.Publishes()
		if f.FittedFor == nil || !isOfFit || isFinished || f.DataHash != t.recall.scan.Train.SHA256 {
			continue
		}
		// parley resume submits the job with the settings that were chosen for it.
		if hasSettings(f.FittedFor) || hasSettings(f.Spec) {
			return &f
		}
	}
	return nil
}

// fitAnew gives the stored data up, and fits the features. cause is nil unless that data could not be read.
func (t *trainingWorkflow) fitAnew(cause error) {
	if cause != nil {
		t.logf("failure", "", "the features are fitted again, since those of the checkpoint cannot be read: %v", cause)
	}
	scan := t.recall.scan
	t.recall = nil
	t.fitter.start(scan)
}

// finishRecall joins the dictionaries in the background, and has the job planned.
func (t *trainingWorkflow) finishRecall(r *dataRecall) {
	t.recall = nil
	var err error
	t.background(func() error {
		err = r.data.Join(r.parts)
		return nil
	}, func() {
		if err != nil {
			t.recall = r
			t.fitAnew(err)
			return
		}
		t.announceRecall(r.data)
		t.hasRecalled = true
		t.fitter.fitting = nil
		t.fitter.planJob(r.data.Train.PlacedLike(r.scan.Train), r.data.Test.PlacedLike(r.scan.Test))
	})
}

// announceRecall logs that nothing is fitted. The bad rows are not found again, so the earlier list of them stays.
func (t *trainingWorkflow) announceRecall(d *FittedData) {
	if t.firstFit != nil && t.quarantineLogged {
		return
	}
	if bad := len(d.Train.Bad) + len(cmp.Or(d.Test, new(plan.Manifest)).Bad); bad > 0 && !t.quarantineLogged {
		t.emit(Event{Kind: "quarantine", Message: fmt.Sprintf("%d bad rows stay quarantined", bad)})
	}
	t.quarantineLogged = true
	t.planner.remark("the rows are unchanged, so the job takes its features from the checkpoint")
}
