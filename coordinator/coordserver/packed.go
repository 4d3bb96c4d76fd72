package coordserver

import (
	"bytes"
	"maps"
	"sync"

	"parley/coordinator/report"
	"parley/internal/artifact"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/dictionary"
)

// packedManifests caches the large, serialized parts of orders that derive from a job's manifests. Each is
// computed by its first call, which must not hold the lock.
type packedManifests struct {
	train       *plan.Manifest            // the training data
	transform   func() []*dictionary.Part // rpc.SplitTransform of its Transform
	parts       func() []*dictionary.Part // all that the packed manifests name
	manifests   func() (train, test []byte)
	stored      func() []byte                      // the training manifest with its starting point, which no node needs whole
	prepared    func() (*artifact.Prepared, error) // the files of ModelFiles, for the coordinator's own node
	packedFiles func() []byte                      // the same for another node
	vocabulary  func() []byte                      // the vocabulary file alone; returns nil if the columns have no names
}

// packedOf returns the training and test manifests in the serialized form that orders carry. It caches the result for
// the latest training manifest, since every node gets the same bytes.
func (r *jobRecord) packedOf(train, test *plan.Manifest) *packedManifests {
	if train == nil { // the job has ended or restarted while this order was waiting to be sent
		train = &plan.Manifest{}
	}
	if r.packed != nil && r.packed.train == train {
		return r.packed
	}
	transform, about := r.splitTransform(train), r.job.Model.About()
	// These are the model's files other than model.json and the parameters. They must not be changed.
	files := sync.OnceValue(func() map[string][]byte { return report.ModelFiles(about, train) })
	inParts := func(m plan.Manifest) *plan.Manifest {
		if transform() != nil && bytes.Equal(m.Transform, train.Transform) {
			m.Transform, m.TransformParts = nil, transform()
		}
		return &m
	}
	manifests := sync.OnceValues(func() ([]byte, []byte) {
		if test == nil {
			return rpc.PackManifest(inParts(*train.WithoutStart())), nil
		}
		return rpc.PackManifest(inParts(*train.WithoutStart())), rpc.PackManifest(inParts(*test))
	})
	r.packed = &packedManifests{train: train, transform: transform, manifests: manifests,
		parts: sync.OnceValue(func() []*dictionary.Part { return inParts(*train).Parts() }),
		stored: sync.OnceValue(func() []byte {
			if train.WithoutStart() != train {
				return rpc.PackManifest(inParts(*train))
			}
			packed, _ := manifests()
			return packed
		}),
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
	if p := r.packed; p != nil && len(p.train.Transform) == len(text) && &p.train.Transform[0] == &text[0] {
		return p.transform
	}
	return sync.OnceValue(func() []*dictionary.Part { return rpc.SplitTransform(text) })
}

// packFiles packs the further files of a model.
func packFiles(files map[string][]byte) []byte {
	for name, text := range files {
		files[name] = rpc.Compress(text)
	}
	return rpc.PackFiles(files)
}

// packAheadLocked hashes the plan of a large transform and makes the model's files during training, to speed up saving.
func (jd *jobDriver) packAheadLocked(r *jobRecord) {
	if p := r.machine.Plan(); p != nil && p.Train.HasLargeTransform() && !jd.stopped {
		packed := r.packedForTraining()
		jd.tasks.Go(func() {
			err := jd.catch(r.id, func() {
				p.Hash()
				if !p.Job.Data.Refits() { // the model of a first fit is rarely saved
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

// final returns the packed forms of the manifests that the job trains with.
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
