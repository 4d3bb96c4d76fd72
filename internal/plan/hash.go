package plan

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"hash"
	"runtime"
	"slices"
	"sync"
	"unicode/utf8"

	"parley/internal/job"
	"parley/internal/process/panics"
)

// Hash returns the SHA-256 of the data and the settings that determine the model. It excludes placement and paths,
// and the ranges unless the int8 wire format's scales depend on them.
//
// It hashes one JSON object, the data first. Only the first call takes time in proportion to the dictionaries.
func (p *Plan) Hash() string {
	h := p.data.state(p.Train)
	settings := p.hashedSettings()
	settings[0] = ',' // in place of {
	h.Write(settings)
	return hex.EncodeToString(h.Sum(nil))
}

// dataHash is the state of a plan's hash after the fields of the data.
type dataHash struct {
	once sync.Once
	hash hash.Cloner
}

// state returns a copy of it.
func (d *dataHash) state(m *Manifest) hash.Hash {
	d.once.Do(func() {
		text := mustMarshal(struct {
			Data    string
			Rows    int64
			Columns int64
			Bad     []int64 `json:",omitempty"`
		}{m.SHA256, m.Rows, m.Columns, m.Bad})
		d.hash = sha256.New().(hash.Cloner)
		d.hash.Write(text[:len(text)-1]) // without }
		if len(m.Transform) > 0 {
			d.hash.Write([]byte(`,"Transform":`))
			writeString(d.hash, m.WholeTransform())
			runtime.KeepAlive(m)
		}
	})
	return panics.Must(d.hash.Clone()) // SHA-256 can be cloned
}

// writeString writes text as a JSON string, in pieces: it may take hundreds of megabytes.
func writeString(h hash.Hash, text []byte) {
	h.Write([]byte(`"`))
	for len(text) > 0 {
		n := min(len(text), 64<<10)
		for n < len(text) && !utf8.RuneStart(text[n]) {
			n++
		}
		quoted := mustMarshal(string(text[:n]))
		h.Write(quoted[1 : len(quoted)-1])
		text = text[n:]
	}
	h.Write([]byte(`"`))
}

// firstRulesWithPartitions is the version of the training rules from which the hash covers the values that rows get
// from their directories. The checkpoints of earlier versions have hashes without them.
const firstRulesWithPartitions = 18

func (p *Plan) hashedSettings() []byte {
	model, wire := p.Job.Model, p.Job.Run.Wire
	model.Init = ""      // a path: InitSHA256 stands for what is there
	model.StartFrom = "" // likewise, with StartingPoint
	model.CustomOptions = model.WithoutPaths()
	if p.Job.Run.Stop == nil { // the threshold affects the parameters only through early stopping
		model.Threshold = nil
	}
	model.AutoKeys = slices.DeleteFunc(slices.Clone(model.AutoKeys), func(key string) bool { return key == "run.ranges" })
	if wire == "f32" {
		wire = "" // the default is left out, to keep the hashes in existing checkpoints valid
	}
	ranges := 0
	if wire == "int8" {
		ranges = len(p.Ranges)
	}
	var refitted *job.Refitted // a second fit that takes nothing from the first is like any job without a holdout
	if p.Job.ChosenEpochs() > 0 || p.Job.Model.About().RunsCode && p.Job.StartingPoint != nil {
		refitted = p.Job.Refitted
	}
	partitions := ""
	if p.Job.Run.Rules >= firstRulesWithPartitions {
		partitions = p.Train.PartitionsSHA256
	}
	return mustMarshal(struct {
		Holdout      float64
		Fold         int `json:",omitempty"`
		Model        job.Model
		Optimizer    job.Optimizer
		Epochs       int
		Batch        int
		Workers      int
		Seed         uint64
		Mode         string
		Staleness    int                `json:",omitempty"`
		Tolerance    float64            `json:",omitempty"`
		Wire         string             `json:",omitempty"`
		Ranges       int                `json:",omitempty"`
		Stop         *job.EarlyStopping `json:",omitempty"`
		ShardRows    int64
		Window       int
		Rules        int           `json:",omitempty"`
		Split        *job.Split    `json:",omitempty"`
		NegativeRate float64       `json:",omitempty"`
		Refitted     *job.Refitted `json:",omitempty"`
		Group        string        `json:",omitempty"`
		Cut          *job.Cut      `json:",omitempty"`
		Consecutive  bool          `json:",omitempty"`

		StartingPoint *job.StartingPoint `json:",omitempty"`
		Partitions    string             `json:",omitempty"`
		NoSplit       bool               `json:",omitempty"`
	}{
		p.Job.Data.Holdout, p.Job.Data.Fold, model, p.Job.Optimizer,
		p.Job.Run.Epochs, p.Job.Run.Batch, p.Job.Run.Workers, p.Job.Run.Seed, p.Job.Run.Consistency,
		p.Job.Run.Staleness, p.Job.Run.Tolerance, wire, ranges, p.Job.Run.Stop,
		ShardRows(p.Train.Rows), p.windowSize(), p.Job.Run.Rules, p.Job.Data.Split, p.Job.Data.NegativeRate, refitted, p.Job.Data.Group,
		p.Job.Run.Cut, p.Job.Run.Consecutive, p.Job.StartingPoint.WithoutPaths(), partitions, p.Job.Data.NoSplit,
	})
}

func mustMarshal(x any) []byte {
	return panics.Must(json.Marshal(x)) // numbers and strings alone; NaN is rejected by job.Validate
}
