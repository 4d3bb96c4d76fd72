package agent

import (
	"context"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/method"
	"parley/ps/psclient"
	"parley/trainer"
)

// parameterWriter gathers the parameters of a job from its servers and writes them to the parameter file.
// They are streamed, once for each tensor and for each sum over them.
type parameterWriter struct {
	job       *job.Job
	described artifact.ModelDescription
	progress  *saveProgress
	require   func(bytes int64) error // checks that the node has so much memory left
	fileBytes int64                   // the size of the further files of the model, such as its vocabulary

	client    *psclient.Client
	ranges    int
	layout    *kind.Layout
	tail      []float32               // the parameters after those of the columns, such as the bias
	lastRange [][]float32             // the pieces of the range with the tail, from readTail until the next pass; may be nil
	all       []float32               // all columns' parameters, if they were made from a linear model or are few; else nil
	embedder  columnEmbedder          // converts the columns of a linear model while they are read; else nil
	finisher  trainer.Finisher        // nil for most kinds
	finish    func(uint32, []float32) // the conversion that finisher has returned, or nil
	measured  []float64               // by the Assemble hook

	correction float32 // added to the output bias: see plan.Correction

	scaling    *scaling.Scaling    // of the parameters on the servers; nil for none
	conversion *scaling.Conversion // to the units of the raw features; nil if unneeded or already applied

	norm    linalg.Norms // of the values that the penalty is on, in the order of the keys
	l1, l2  float64
	factors *scaling.Penalty

	further []artifact.TensorStream // the files that are written after the parameters
}

// penalty returns the regularization term of the objective.
func (g *parameterWriter) penalty() float64 {
	return g.scaling.RawLoss(float64(g.l2/2*g.norm.Squares) + float64(g.l1*g.norm.Absolutes))
}

func (g *parameterWriter) write(ctx context.Context, to *artifact.Writer) error {
	if g.job.Model.About().RunsCode {
		return g.writeTensors(ctx, to)
	}
	if err := g.read(ctx); err != nil {
		return err
	}
	if err := g.beginFinish(ctx); err != nil {
		return err
	}
	if err := g.prepare(ctx); err != nil {
		return err
	}
	plan.Correct(g.tail, g.layout, g.correction)
	for _, t := range g.layout.Stored() {
		if err := g.writeTensor(ctx, to, &t); err != nil {
			return err
		}
	}
	return nil
}

// beginFinish has the finisher, if any, go over the columns and convert the tail. Later passes get converted columns.
func (g *parameterWriter) beginFinish(ctx context.Context) (err error) {
	if g.finisher == nil {
		return nil
	}
	g.finish, err = g.finisher.Finish(g.tail, func(visit func([]float32)) error {
		return g.columns(ctx, func(_ uint32, columns []float32) error {
			visit(columns)
			return nil
		})
	})
	return err
}

// maxKeptKeys is the size of the largest model that is kept in memory after a pass over its columns, which spares
// reading it from the servers again. That is 16 MiB, which even a small coordinator has to spare.
const maxKeptKeys = 1 << 22

// prepare goes over the columns once if the penalty or the conversion needs them, and converts
// what is in memory.
func (g *parameterWriter) prepare(ctx context.Context) error {
	penalized := g.penalized()
	if g.scaling != nil {
		g.conversion = g.scaling.ToRaw()
	}
	if penalized || g.conversion != nil && len(g.conversion.Needs()) > 0 {
		var kept []float32
		if g.all == nil && g.layout.Keys() <= maxKeptKeys {
			kept = make([]float32, 0, g.layout.TailKey())
		}
		err := g.columns(ctx, func(first uint32, columns []float32) error {
			if kept != nil {
				kept = append(kept, columns...)
			}
			if penalized {
				g.norm.Add(g.factored(first, columns))
			}
			if g.conversion != nil {
				g.conversion.Observe(first, columns)
			}
			return nil
		})
		if err != nil {
			return err
		}
		if kept != nil {
			g.all = kept
		}
	}
	g.finishTail()
	if g.conversion != nil && g.all != nil {
		g.conversion.Columns(0, g.all)
		g.conversion = nil
	}
	return nil
}

func (g *parameterWriter) penalized() bool { return (g.l1 != 0 || g.l2 != 0) && !g.described.Linear }

// factored returns the parameters from a column on, times their penalty factors.
func (g *parameterWriter) factored(column uint32, values []float32) []float32 {
	if g.job.Method().SelfTuning {
		values = withoutLatentFactors(&g.job.Model, values)
	}
	if g.factors == nil {
		return values
	}
	products := g.factors.AppendFactors(nil, param.Key(column)*param.Key(g.layout.Width), len(values))
	for i, x := range values {
		products[i] *= x
	}
	return products
}

// withoutLatentFactors returns a copy of whole columns of a factorization machine, with the latent factors set to 0.
// With the stagewise solver, model.l2 applies only to the linear weights, and may be thousands of times the penalty of
// the factors, so including those would overstate the objective.
func withoutLatentFactors(m *job.Model, columns []float32) []float32 {
	width, weights := m.FactorWidth()
	columns = slices.Clone(columns)
	for column := range slices.Chunk(columns, width) {
		clear(column[min(weights, len(column)):])
	}
	return columns
}

// finishTail adds the tail to the norm and converts it, when all columns have been observed.
func (g *parameterWriter) finishTail() {
	end := uint32(g.layout.Columns)
	if g.penalized() && g.job.Model.PenalizeBias {
		g.norm.Add(g.factored(end, g.tail))
	} else if g.penalized() {
		g.norm.Add(g.factored(end, g.tail[:g.layout.Weights]))
	}
	if g.conversion != nil {
		g.conversion.Finish()
		g.conversion.Tail(g.tail)
	}
}

func (g *parameterWriter) writeTensor(ctx context.Context, to *artifact.Writer, t *kind.Tensor) error {
	if t.Width == 0 {
		return to.Float32(g.tail[t.First : t.First+t.Elements()])
	}
	if t.Across && t.Elements() > 0 {
		return to.Transposed(func(add func([]float32) error) error { return g.tensorColumns(ctx, t, add) })
	}
	return g.tensorColumns(ctx, t, to.Float32)
}

// tensorColumns passes the values of a tensor to write, column by column.
func (g *parameterWriter) tensorColumns(ctx context.Context, t *kind.Tensor, write func([]float32) error) error {
	var values []float32
	return g.columns(ctx, func(first uint32, columns []float32) error {
		if g.conversion != nil {
			g.conversion.Columns(first, columns)
		}
		if t.Width == g.layout.Width {
			values = columns
		} else {
			values = artifact.Gather(values[:0], columns, g.layout.Width, t.First, t.Width)
		}
		defer g.progress.add(len(values), int(g.layout.Keys()))
		return write(values)
	})
}

// isTransposed reports whether a model's file has its parameters in another order than the servers.
func isTransposed(layout *kind.Layout) bool {
	return slices.ContainsFunc(layout.Tensors, func(t kind.Tensor) bool { return t.Across })
}

// read reads the tail, and all columns if the servers have a linear model that must be converted as a whole.
func (g *parameterWriter) read(ctx context.Context) error {
	if !g.described.Linear {
		return g.readTail(ctx, g.layout.Tail)
	}
	outputs := g.linearWidth()
	if h, ok := method.HooksOf(g.job).(columnEmbedder); ok {
		if err := g.readTail(ctx, outputs); err != nil {
			return err
		}
		g.embedder, g.tail = h, h.FromLinear(g.job, nil, g.tail)
		return g.storedColumns(ctx, outputs, func(columns []float32) error {
			g.norm.Add(columns)
			return nil
		})
	}
	if err := g.require(4 * int64(g.layout.Keys())); err != nil {
		return err
	}
	all, err := g.client.Weights(ctx, make([]float32, 0, g.layout.Keys()))
	if err != nil {
		return err
	}
	if len(all) != int(g.layout.Columns+1)*outputs {
		return g.sizeMismatch(len(all))
	}
	g.norm.Add(all[:len(all)-outputs]) // the penalty is that of the linear model
	all = method.HooksOf(g.job).(linearEmbedder).FromLinear(g.job, g.described.Sizes().Layers, all)
	if uint64(len(all)) != g.layout.Keys() {
		return g.sizeMismatch(len(all))
	}
	end := g.layout.TailKey()
	g.all, g.tail = all[:end:end], all[end:]
	return nil
}

// linearWidth returns the parameters of a column in a linear model.
func (g *parameterWriter) linearWidth() int { return scaling.ShapeOf(g.layout, nil, false).Outputs }

// assemble reads the tail of a model of variable size, and gives its tensors their shapes.
func (g *parameterWriter) assemble(ctx context.Context) (err error) {
	h, ok := method.HooksOf(g.job).(assembler)
	if !ok {
		return nil
	}
	result := func(id param.RangeID) ([]float32, error) { return g.client.Result(ctx, id) }
	if g.tail, g.measured, err = h.Assemble(result, g.ranges); err != nil {
		return err
	}
	sizes := g.described.Sizes()
	sizes.Words = len(g.tail) - g.layout.Tail
	g.layout = g.job.Model.About().Layout(sizes)
	g.described.Tensors = artifact.TensorsOf(g.layout)
	return nil
}

// maxKeptRange is the number of parameters up to which readTail keeps the last range, so that it is not read twice.
const maxKeptRange = 1 << 21

// readTail reads the last ranges, until it has the whole tail.
func (g *parameterWriter) readTail(ctx context.Context, size int) error {
	for id := g.ranges - 1; len(g.tail) < size; id-- {
		if id < 0 {
			return g.sizeMismatch(len(g.tail))
		}
		var last []float32
		keys := 0
		err := g.client.Range(ctx, param.RangeID(id), func(piece []float32) error {
			keys += len(piece)
			if id == g.ranges-1 {
				g.lastRange = append(g.lastRange, piece)
				if keys > maxKeptRange {
					g.lastRange = nil
				}
			}
			last = append(last, piece...)
			last = last[max(0, len(last)-size):]
			return nil
		})
		if err != nil {
			return err
		}
		g.tail = append(last, g.tail...)
	}
	g.tail = g.tail[len(g.tail)-size:]
	return nil
}

// columns calls each with consecutive runs of whole columns, and the number of each run's first column.
func (g *parameterWriter) columns(ctx context.Context, each func(first uint32, columns []float32) error) error {
	if g.all != nil {
		return each(0, g.all)
	}
	width, next := g.layout.Width, uint32(0)
	pass := func(columns []float32) error {
		if g.finish != nil {
			g.finish(next, columns)
		}
		first := next
		next += uint32(len(columns) / width)
		return each(first, columns)
	}
	if g.embedder == nil {
		return g.storedColumns(ctx, width, pass)
	}
	const runKeys = 1 << 18
	return g.storedColumns(ctx, g.linearWidth(), func(linear []float32) error {
		for some := range slices.Chunk(linear, max(1, runKeys/width)*g.linearWidth()) {
			if err := pass(g.embedder.FromLinear(g.job, nil, some)); err != nil {
				return err
			}
		}
		return nil
	})
}

// storedColumns calls pass with consecutive runs of whole columns as the servers have them, with the given width.
func (g *parameterWriter) storedColumns(ctx context.Context, width int, pass func(columns []float32) error) error {
	left := int(g.layout.Columns) * width
	var part []float32 // of a column
	err := g.eachPiece(ctx, func(piece []float32) error {
		piece = piece[:min(left, len(piece))] // what follows is the tail
		left -= len(piece)
		if len(part) > 0 {
			n := min(width-len(part), len(piece))
			part, piece = append(part, piece[:n]...), piece[n:]
			if len(part) < width {
				return nil
			}
			if err := pass(part); err != nil {
				return err
			}
		}
		whole := len(piece) / width * width
		part = append(part[:0], piece[whole:]...)
		return pass(piece[:whole])
	})
	if err == nil && left+len(part) > 0 {
		err = g.sizeMismatch(int(g.layout.Keys()) - left)
	}
	return err
}

// eachPiece calls visit with all parameters as the servers have them, in order. visit may change them.
func (g *parameterWriter) eachPiece(ctx context.Context, visit func([]float32) error) error {
	kept := g.lastRange
	if kept == nil {
		return g.client.Ranges(ctx, param.RangeID(g.ranges), visit)
	}
	g.lastRange = nil
	err := g.client.Ranges(ctx, param.RangeID(g.ranges-1), visit)
	for i := 0; i < len(kept) && err == nil; i++ {
		err = visit(kept[i])
	}
	return err
}

func (g *parameterWriter) sizeMismatch(keys int) error {
	return param.Errorf(param.Invalid, "the servers have %d parameters, but the model has %d", keys, g.layout.Keys())
}
