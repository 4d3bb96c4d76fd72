package coordserver

import (
	"encoding/json"
	"slices"
	"sync"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/plan"
	"parley/internal/rpc"
)

// packed has the large parts of orders that follow from the manifests of a job. Each is made by its
// first call, which has to be without the lock.
type packed struct {
	of         *plan.Manifest // the training data
	manifests  func() (train, test []byte)
	files      func() []byte // the further files of the model
	vocabulary func() []byte // one of them; nil if the columns have no names
}

// packedOf returns the packed forms of manifests. It keeps those of the last ones.
func (r *record) packedOf(train, test *plan.Manifest) *packed {
	if r.packed != nil && r.packed.of == train {
		return r.packed
	}
	r.packed = &packed{of: train,
		manifests: sync.OnceValues(func() ([]byte, []byte) {
			if test == nil {
				return rpc.Pack(train), nil
			}
			return rpc.Pack(train), rpc.Pack(test)
		}),
		files: sync.OnceValue(func() []byte { return rpc.Pack(filesOf(train)) }),
		vocabulary: sync.OnceValue(func() []byte {
			if names, ok := filesOf(train)[artifact.VocabularyFile]; ok {
				return rpc.Pack(names)
			}
			return nil
		}),
	}
	return r.packed
}

// final returns the packed forms of the manifests that the job trains with.
func (r *record) final() *packed { return r.packedOf(r.machine.Manifest(), r.machine.TestManifest()) }

// filesOf returns the further files of a model: what is made of raw rows before they
// are predicted, and the columns' names.
func filesOf(train *plan.Manifest) map[string][]byte {
	files := map[string][]byte{}
	names := train.Names
	if train.Earlier != nil {
		names = slices.Concat(names, train.Earlier.Words)
	}
	if train.Transform != nil {
		files[artifact.TransformFile] = train.Transform
		if t := (&feature.Transform{}); !train.Sparse || train.Hashed { // others keep their columns
			if json.Unmarshal(train.Transform, t) == nil && !t.KeepsColumns() { // of our own making
				names = t.Names()
			}
		}
	}
	if (train.Sparse || train.Transform != nil) && int64(len(names)) == train.Columns {
		files[artifact.VocabularyFile] = artifact.Vocabulary(names)
	}
	return files
}
