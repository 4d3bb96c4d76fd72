package plan

import (
	"cmp"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// The sizes of models. See docs/guides/large-models.md.
const (
	// MaxColumns bounds the dimension of a row: the columns and the bias behind them are 32-bit numbers.
	MaxColumns = param.MaxColumns
	// MaxKeys bounds the parameters of the columns.
	MaxKeys = 1 << 40
	// MaxDenseKeys bounds the parameters of a model that needs memory for all of them, and of a dense file. Topic
	// models have limits of their own.
	MaxDenseKeys = 1 << 28
	// MaxSmallKeys is the size up to which a model's file is dense, and is read and not mapped.
	MaxSmallKeys = 1 << 24
	// MaxTopicKeys bounds the parameters of the terms of a topic model. All of them count, so they fill the most ranges
	// that a round should have to contact.
	MaxTopicKeys = rangeKeys * mostWideRanges
	// MaxTopicColumns bounds the terms of a topic model, since some steps hold a number for each.
	MaxTopicColumns = 1 << 30
	// MaxHeldKeys bounds the parameters of a topic model that a process has in memory together, since the kernels
	// address them with 32 bits.
	MaxHeldKeys = 1 << 31
)

const (
	// rangeKeys bounds the keys of a range, since a server copies it whole for checkpoints and moves. In wide models
	// only the keys in use count.
	rangeKeys = 1 << 23
	// wideRangeKeys bounds the span of a wide model's range, and mostWideRanges their number: every round
	// has two messages for each range and worker.
	wideRangeKeys, mostWideRanges = 1 << 31, 2048
)

// MaxKeys returns how many parameters the model may have.
func (p *Plan) MaxKeys() param.Key { return MaxKeys + param.Key(p.Layout.Tail) }

// Wide reports whether the model is too large for dense storage. It is saved in the sparse format.
func (p *Plan) Wide() bool {
	const bias = 1
	return p.Keys > MaxDenseKeys+bias && !p.Job.Model.About().Dense
}

// MaySaveSparse reports whether the model is saved in the sparse format if most of it is 0. That needs
// parameters that begin at 0, unless it is wide.
func (p *Plan) MaySaveSparse() bool {
	k := p.Job.Model.About()
	zeros := !k.Dense && (!k.RandomInit || p.Job.Method().FullBatch())
	return p.Wide() || zeros && p.Bias() > MaxSmallKeys
}

// SavedBytes estimates the size of the saved parameters.
func (p *Plan) SavedBytes() int64 {
	keys := int64(p.Keys)
	if p.MaySaveSparse() {
		keys, _ = p.UsedKeys()
	}
	return 4 * keys
}

// SparseSave says how a model is saved in the sparse format.
type SparseSave struct {
	Wide bool // if false, the sparse format is used only if it halves the model's size
	// Blocks is the number of equal runs of columns that are written independently. It determines where the saved files
	// end, so it depends only on the data and the model, not on the cluster.
	Blocks int
	Ends   []param.Key // of the ranges
}

// SparseSave returns nil unless MaySaveSparse.
func (p *Plan) SparseSave() *SparseSave {
	if !p.MaySaveSparse() {
		return nil
	}
	const blockKeys, mostBlocks = 1 << 22, 4096
	_, used := p.UsedKeys()
	ends := buffer.Map(p.Ranges, func(r Range) param.Key { return r.Hi })
	return &SparseSave{Wide: p.Wide(), Blocks: int(min(mostBlocks, 1+used/blockKeys)), Ends: ends}
}

// Hashed reports whether the columns are hashes, so that those in use are evenly spread over the ranges.
func (p *Plan) Hashed() bool { return p.Train.Hashed || p.Job.Data.Hash != nil }

// UsedKeys estimates from the sample how many parameters belong to columns that occur in the training rows. least
// counts the sample's columns, and most assumes that all other rows bring new columns at the same rate. If the columns
// come from dictionaries, each occurs in some row, so both are the latter.
func (p *Plan) UsedKeys() (least, most int64) {
	if p.Job.Model.About().RunsCode { // its tables have only ids of the training rows
		return int64(p.Keys), int64(p.Keys)
	}
	s, all := p.Train.Statistics, int64(p.Bias())
	if s == nil || s.Rows == 0 {
		return 0, int64(min(float64(all), float64(p.Train.Rows)*float64(p.RowValues())*float64(p.Width)))
	}
	least = s.Used * int64(p.Width)
	most = int64(min(float64(all), float64(least)*max(1, float64(p.Train.Rows)/float64(s.Rows))))
	if !p.Train.Sparse && !p.Hashed() && !p.Job.IsStream() {
		least = most
	}
	return least, most
}

// leastRanges returns how many ranges the keys below end need to stay within rangeKeys each, if every key takes times
// values.
func (p *Plan) leastRanges(end param.Key, times int64) int {
	if !p.Wide() {
		return int((times*int64(end) + rangeKeys - 1) / rangeKeys)
	}
	_, used := p.UsedKeys()
	bySpan := 1 + int64(end+end/64)/wideRangeKeys // with room for the alignment of the cuts
	return int(max(bySpan, min(mostWideRanges, 1+times*used/rangeKeys)))
}

// DefersL2 reports whether a mini-batch job applies its L2 penalty lazily: a parameter that a round does not touch is
// shrunk only when it is next read. That is done with bsp if the number of penalized parameters is large.
func DefersL2(j *job.Job, penalized param.Key) bool {
	least := param.Key(cmp.Or(j.Model.About().EagerL2Keys, 1<<20+1))
	return j.Run.Consistency == "bsp" && penalized > least
}
