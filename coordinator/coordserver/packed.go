package coordserver

// This file serializes a job's manifests and the files of its model once, although orders carry them to every node.
// encode.go takes a packedManifests under the lock, and calls its functions later, without the lock.
//
// A manifest (plan.Manifest) describes a dataset. To pack it is to encode it as compressed JSON. Its Transform is the
// JSON of the fitted preprocessing, with the dictionaries. A large one is cut into parts, which are named by their
// hashes, and which trainers fetch separately. The training manifest of an additive model or of a user's own model also
// has the initial weights. WithoutStart returns a manifest without them, which is the same pointer if there are none.

import (
	"bytes"
	"cmp"
	"maps"
	"sync"

	"parley/coordinator"
	"parley/coordinator/report"
	"parley/internal/artifact"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/dictionary"
)

// packedManifests caches the large, serialized parts of orders that derive from a job's manifests. Each function
// computes its result in its first call, which must not hold the lock. They are safe for concurrent use.
type packedManifests struct {
	// train is the manifest of the training data, and the key of the cache.
	train *plan.Manifest
	// transform returns the parts into which train.Transform is cut, or nil if it stays whole.
	transform func() []*dictionary.Part
	// parts returns all parts of dictionaries that the packed manifests name.
	parts func() []*dictionary.Part
	// manifests returns the packed manifests for orders, without the model's initial weights. test is nil without test
	// data.
	manifests func() (train, test []byte)
	// stored returns the packed training manifest for the job store. It has the initial weights, which no node needs
	// whole.
	stored func() []byte
	// fitted returns the files of the fitted data, as checkpoints store it.
	fitted func() []*dictionary.Part
	// prepared returns the result of ModelFiles, for the coordinator's own node.
	prepared func() (*artifact.Prepared, error)
	// packedFiles returns the same files for another node.
	packedFiles func() []byte
	// vocabulary returns the packed names of the columns, or nil if they have none.
	vocabulary func() []byte
}

// packedOf returns the cache for a training and a test manifest, which may be nil. It packs nothing yet. Only the cache
// of the latest training manifest is kept.
func (r *jobRecord) packedOf(train, test *plan.Manifest) *packedManifests {
	if train == nil { // the job has ended or restarted while this order was waiting to be sent
		train = &plan.Manifest{}
	}
	if r.packed != nil && r.packed.train == train {
		return r.packed
	}
	transform := r.splitTransform(train)
	// about describes the model kind, on which the files of the model depend.
	about := r.job.Model.About()
	// These are the model's files other than model.json and the parameters. They must not be changed.
	files := sync.OnceValue(func() map[string][]byte { return report.ModelFiles(about, train) })
	// inParts returns a copy of a manifest that names the parts of the transform, if that is cut, in place of having it.
	inParts := func(m plan.Manifest) *plan.Manifest {
		if transform() != nil && bytes.Equal(m.Transform, train.Transform) {
			m.Transform = nil
			m.TransformParts = transform()
		}
		return &m
	}
	manifests := sync.OnceValues(func() ([]byte, []byte) {
		if test == nil {
			return rpc.PackManifest(inParts(*train.WithoutStart())), nil
		}
		return rpc.PackManifest(inParts(*train.WithoutStart())), rpc.PackManifest(inParts(*test))
	})
	r.packed = &packedManifests{
		train:     train,
		transform: transform,
		manifests: manifests,
		parts:     sync.OnceValue(func() []*dictionary.Part { return inParts(*train).Parts() }),
		stored: sync.OnceValue(func() []byte {
			if train.WithoutStart() != train {
				return rpc.PackManifest(inParts(*train))
			}
			packed, _ := manifests()
			return packed
		}),
		fitted: sync.OnceValue(func() []*dictionary.Part { return packFitted(train, test, inParts) }),
		prepared: sync.OnceValues(func() (*artifact.Prepared, error) {
			return artifact.Prepare(files(), about, train.Columns, train)
		}),
		packedFiles: sync.OnceValue(func() []byte { return packFiles(maps.Clone(files())) }),
		vocabulary: sync.OnceValue(func() []byte {
			if names := report.Vocabulary(train); names != nil {
				return rpc.Pack(names)
			}
			return nil
		}),
	}
	return r.packed
}

// splitTransform returns a function that cuts train.Transform into parts once, or returns nil if it stays whole. It reuses
// the cached function for the same transform, which the manifests before and after sampling have in common.
func (r *jobRecord) splitTransform(train *plan.Manifest) func() []*dictionary.Part {
	text := train.Transform
	if len(text) == 0 || r.job.IsStream() { // the checkpoints of a stream contain the packed manifest
		return func() []*dictionary.Part { return nil }
	}
	// Comparing the addresses recognizes the same slice without reading it.
	if p := r.packed; p != nil && len(p.train.Transform) == len(text) && &p.train.Transform[0] == &text[0] {
		return p.transform
	}
	return sync.OnceValue(func() []*dictionary.Part { return rpc.SplitTransform(text) })
}

// packFiles packs a model's files other than model.json and the parameters. It compresses the values of the map in
// place.
func packFiles(files map[string][]byte) []byte {
	for name, text := range files {
		files[name] = rpc.Compress(text)
	}
	return rpc.PackFiles(files)
}

// packAheadLocked hashes the plan and prepares the model's files in the background while the job trains, so that saving
// need not wait for them. That is worthwhile only if the transform is large.
func (jd *jobDriver) packAheadLocked(r *jobRecord) {
	if p := r.machine.Plan(); p != nil && p.Train.HasLargeTransform() && !jd.stopped {
		packed := r.packedForTraining()
		jd.tasks.Go(func() {
			err := jd.catch(r.id, func() {
				p.Hash()                  // only the first call has to hash the dictionaries
				if !p.Job.Data.Refits() { // with data.refit the job trains again, and rarely saves this model
					_, _ = packed.prepared() // saving reports the error
				}
			})
			if err != nil {
				jd.mu.Lock()
				defer jd.mu.Unlock()
				jd.abortLocked(r, err)
			}
		})
	}
}

// packedForTraining returns the cache for the manifests that the job trains with, as opposed to those of the scan.
func (r *jobRecord) packedForTraining() *packedManifests {
	return r.packedOf(r.machine.Manifest(), r.machine.TestManifest())
}

// ModelFiles returns the files of a running job's model, other than model.json and the parameters. The coordinator's own
// node gets them here rather than with its order to save, which spares compressing and copying a large vocabulary.
func (s *Server) ModelFiles(id param.JobID) (*artifact.Prepared, error) {
	var packed *packedManifests
	s.mu.Lock()
	if r := s.jobs.byID[id]; r != nil && !r.over && r.machine.Manifest() != nil {
		packed = r.packedForTraining()
	}
	s.mu.Unlock()
	if packed == nil {
		return nil, param.Errorf(param.NotOwner, "job %s is not running on this coordinator", id)
	}
	return packed.prepared()
}

// EarlyModelFiles is ModelFiles for a client that copies them while the job trains. It returns nil in other phases,
// and unless packAheadLocked prepares them anyway: they are then too small to matter, or not those of the final model.
func (s *Server) EarlyModelFiles(id param.JobID) (files *artifact.Prepared, err error) {
	var packed *packedManifests
	s.mu.Lock()
	if r := s.jobs.byID[id]; r != nil && !r.over && r.machine.Phase() == coordinator.Training && !r.job.IsStream() {
		if p := r.machine.Plan(); p != nil && p.Train.HasLargeTransform() && !p.Job.Data.Refits() {
			packed = r.packedForTraining()
		}
	}
	s.mu.Unlock()
	if packed == nil {
		return nil, nil
	}
	// catch returns a panic as an error, so that it does not end the coordinator.
	panicked := s.catch(id, func() { files, err = packed.prepared() })
	return files, cmp.Or(panicked, err)
}

// The coordinator's own node must also know which models it will have to save. Package node calls WithPlans to keep
// room for them on its disk.

// WithPlans calls use with the plans of the jobs that have yet to save their models. A plan gives the size of its
// model. use runs under the Server's lock, and must not block. So meanwhile no job gets a plan, or passes
// Config.CheckSaver, the check that the node could save its model at all.
func (s *Server) WithPlans(use func([]*plan.Plan)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var plans []*plan.Plan
	s.driver.anyJobLocked(func(m *coordinator.Machine) bool {
		if p := m.Plan(); p != nil && p.Job != nil && p.Train != nil { // an ended job's plan has neither
			plans = append(plans, p)
		}
		return false // so that anyJobLocked visits all jobs
	})
	_ = s.catch("", func() { use(plans) }) // it logs a panic, for which no single job is to blame
}
