package plan

import (
	"cmp"

	"parley/internal/job"
	"parley/internal/param"
)

// The sizes of models. See docs/large-models.md.
const (
	// MaxColumns bounds the dimension of a row: the columns and the bias behind them are 32-bit numbers.
	MaxColumns = param.MaxColumns
	// MaxKeys bounds the parameters of the columns.
	MaxKeys = 1 << 40
	// MaxDenseKeys bounds the parameters of a model that needs memory for all of them, and of a dense file.
	MaxDenseKeys = 1 << 28
	// MaxSmallKeys is the size up to which a model's file is dense, and is read and not mapped.
	MaxSmallKeys = 1 << 24
)

const (
	// rangeKeys bounds a range, which a server copies whole for checkpoints and moves. Wide models count the keys in use.
	rangeKeys = 1 << 23
	// wideRangeKeys bounds the span of a wide model's range, and mostWideRanges their number: every round
	// has two messages for each range and worker.
	wideRangeKeys, mostWideRanges = 1 << 31, 2048
)

// MaxTopicKeys bounds the parameters of the terms of a topic model. With sparse counts only its file is dense.
func (p *Plan) MaxTopicKeys() param.Key {
	if p.Job.SparseCounts() {
		return 4 * MaxDenseKeys
	}
	return MaxDenseKeys
}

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

// SparseSave says how a model is saved in the sparse format.
type SparseSave struct {
	Wide bool // else it is saved so only if that halves its size
	// Blocks is the number of equal runs of columns that are written independently. Files end where they do, so it
	// follows from data and model alone.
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
	s := &SparseSave{Wide: p.Wide(), Blocks: int(min(mostBlocks, 1+used/blockKeys))}
	for _, r := range p.Ranges {
		s.Ends = append(s.Ends, r.Hi)
	}
	return s
}

// Hashed reports whether the columns are hashes, so that those in use are evenly spread over the ranges.
func (p *Plan) Hashed() bool { return p.Train.Hashed || p.Job.Data.Hash != nil }

// UsedKeys bounds the parameters of the columns that the training rows have, by the sample. At most, further
// rows bring as many new columns as the sampled ones did.
func (p *Plan) UsedKeys() (least, most int64) {
	s, all := p.Train.Statistics, int64(p.Bias())
	if s == nil || s.Rows == 0 {
		return 0, int64(min(float64(all), float64(p.Train.Rows)*float64(p.RowValues())*float64(p.Width)))
	}
	least = s.Used * int64(p.Width)
	return least, int64(min(float64(all), float64(least)*max(1, float64(p.Train.Rows)/float64(s.Rows))))
}

// leastRanges returns how many ranges the keys below an end need, if each key counts so many times.
func (p *Plan) leastRanges(end param.Key, times int64) int {
	if !p.Wide() {
		return int((times*int64(end) + rangeKeys - 1) / rangeKeys)
	}
	_, used := p.UsedKeys()
	bySpan := 1 + int64(end+end/64)/wideRangeKeys // with room for the alignment of the cuts
	return int(max(bySpan, min(mostWideRanges, 1+times*used/rangeKeys)))
}

// DefersL2 reports whether the servers apply the L2 penalty of untouched parameters when these are next
// read, for a mini-batch method whose penalty is on so many.
func DefersL2(j *job.Job, penalized param.Key) bool {
	least := param.Key(cmp.Or(j.Model.About().EagerL2Keys, 1<<20+1))
	return j.Run.Consistency == "bsp" && penalized > least
}
