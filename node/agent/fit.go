package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"sync"

	"github.com/zeebo/xxh3"

	"parley/datashard"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
)

// fitUnits fits the features to units of rows, counts their keys for data.split, or merges their categories.
func (w *jobData) fitUnits(j *job.Job, m *parleyv1.Fit) error {
	pass, key, err := w.fitPass(j, m)
	if err != nil {
		return err
	}
	w.early.noteFitted(m.GetUnits())
	most := 1
	// A single trainer would merge large dictionaries no faster than the coordinator does.
	if m.GetMerge() && (len(m.GetTrainers()) > 1 || j.Data.Text == nil && !j.Model.About().IDsOnly) {
		most = pass.Train.MergedUnits()
	}
	groups := groupUnits(m.GetUnits(), most, runtime.GOMAXPROCS(0))
	return w.eachGroup(groups, func(ctx context.Context, set plan.Set, numbers []int) ([]byte, any, error) {
		switch set {
		case plan.SetSplit:
			counts, err := pass.Train.CountKeys(ctx, plan.Unit{Number: numbers[0]})
			return counts, nil, wrap("data.train", err)
		case plan.SetCategories:
			merged, err := w.mergeCategories(ctx, pass, key, m.GetResults(), numbers[0])
			return merged, nil, wrap("data.train", err)
		}
		result, bad, err := pass.Fit(ctx, datastats.CategorySource{Holder: w.agent.config.Bind, Test: set == plan.SetTest, Units: numbers})
		return result, bad, wrap("data."+string(set), err)
	})
}

// fitPass returns the pass to which an order belongs, and its key, which is the same on all trainers.
func (w *jobData) fitPass(j *job.Job, m *parleyv1.Fit) (_ *datashard.FitPass, key string, err error) {
	key = fmt.Sprint(xxh3.Hash(m.GetSpec()), xxh3.Hash(m.GetTrain()), xxh3.Hash(m.GetTest()))
	pass, known := w.fitPasses.Load(key)
	if !known {
		train, err := w.fitter(w.train, m.GetTrain())
		if err != nil {
			return nil, "", err
		}
		test, err := w.fitter(w.test, m.GetTest())
		if err != nil {
			return nil, "", err
		}
		pass, _ = w.fitPasses.LoadOrStore(key, datashard.NewFitPass(train, test, datastats.Limit(datastats.SpecOf(&j.Data))))
	}
	return pass.(*datashard.FitPass), key, nil
}

// fitter returns the fitter of a packed manifest, or nil if the job has no such dataset.
func (w *jobData) fitter(d *datashard.Scanner, packed []byte) (*datashard.Fitter, error) {
	if d == nil {
		return nil, nil
	}
	m := new(plan.Manifest)
	if err := rpc.Unpack(packed, m); err != nil {
		return nil, fmt.Errorf("manifest: %w", err)
	}
	return d.Fitter(w.ctx, m)
}

// endFitting frees the categories that this trainer holds.
func (w *jobData) endFitting() {
	for key, pass := range w.fitPasses.Range {
		w.fitPasses.Delete(key)
		pass.(*datashard.FitPass).Close()
	}
}

// mergeCategories gets one partition of the categories from all its sources, and merges it. inputs has the result of
// datastats.Sources once for each unit of the order.
func (w *jobData) mergeCategories(ctx context.Context, pass *datashard.FitPass, key string, inputs [][]byte, partition int) ([]byte, error) {
	var sources []datastats.CategorySource
	if len(inputs) == 0 || json.Unmarshal(inputs[0], &sources) != nil {
		return nil, param.Errorf(param.Invalid, "the order to merge categories has no valid sources: install the same version on all nodes")
	}
	var merging sync.Mutex // the order of the sources does not matter
	var reducer fitting.CategoryReducer
	merge := func(source datastats.CategorySource, data []byte) error {
		merging.Lock()
		defer merging.Unlock()
		return reducer.Add(data, source.Test)
	}
	// Several requests are under way at once, since a holder may be busy. Each partition begins with another source.
	const mostRequests = 16
	requests, first := max(1, min(mostRequests, w.peers.count())), partition*len(sources)/fitting.CategoryPartitions
	group, ctx := panics.WithContext(ctx)
	for lane := range requests {
		group.Go(func() (err error) {
			var buffer, data []byte
			for i := lane; i < len(sources) && err == nil; i += requests {
				source := sources[(first+i)%len(sources)]
				if data, err = w.fetchCategories(ctx, pass, key, source, partition, &buffer); err == nil {
					err = merge(source, data)
				}
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return datastats.EncodeReduced(&reducer), nil
}

// fetchCategories returns a partition of the categories of a source. If their holder is lost, another trainer reads the
// units again, or else this one.
func (w *jobData) fetchCategories(ctx context.Context, pass *datashard.FitPass, key string, source datastats.CategorySource, partition int, buffer *[]byte) ([]byte, error) {
	item := string(panics.Must(json.Marshal(source)))
	want := &parleyv1.CategoryPartition{FitPass: key, Source: item, Partition: uint32(partition)}
	request := &parleyv1.GetRowsRequest{Want: &parleyv1.GetRowsRequest_Categories{Categories: want}}
	if reply, err := w.fetch(ctx, item, source.Holder, request, buffer); reply != nil || err != nil {
		return reply.GetData(), err
	}
	if err := pass.Hold(ctx, source); err != nil {
		return nil, err
	}
	return pass.Partition(source, partition, buffer)
}

// serveCategories responds to a request of fetchCategories.
func (w *jobData) serveCategories(ctx context.Context, m *parleyv1.CategoryPartition, buffer *[]byte) (*parleyv1.GetRowsReply, error) {
	var source datastats.CategorySource
	found, known := w.fitPasses.Load(m.GetFitPass())
	if !known || json.Unmarshal([]byte(m.GetSource()), &source) != nil {
		return nil, param.Errorf(param.NotOwner, "this node has no part in that pass of job %s", w.id)
	}
	pass := found.(*datashard.FitPass)
	if done, err := w.await(ctx, m.GetFitPass()+m.GetSource(), func() error { return pass.Hold(w.ctx, source) }); !done {
		return &parleyv1.GetRowsReply{Decoding: true}, err
	}
	data, err := pass.Partition(source, int(m.GetPartition()), buffer)
	return &parleyv1.GetRowsReply{Data: data}, err
}
