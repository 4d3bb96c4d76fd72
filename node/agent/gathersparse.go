package agent

import (
	"context"
	"errors"
	"slices"
	"sort"

	"google.golang.org/grpc"

	"parley/internal/artifact"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps/psclient"
)

// sparseSaver saves a model in the sparse format. Each block of columns is written by the server that has its first
// column. If that fails, as it does where the server does not see this node's directory, this node reads the block
// and writes it.
type sparseSaver struct {
	parameterWriter
	plan  *plan.SparseSave
	order *parleyv1.Save
	dial  func(address string) (grpc.ClientConnInterface, error)
}

// localBlocks bounds how many blocks this node writes at a time in place of servers that cannot reach its directory.
// Each such write buffers data in memory.
const localBlocks = 2

// errMostlyStored says that a model is better saved densely.
var errMostlyStored = errors.New("the sparse format would not halve the model's size")

func (s *sparseSaver) save(ctx context.Context, output string, model *artifact.Model, files map[string][]byte) (*artifact.Model, error) {
	if err := s.observe(ctx); err != nil {
		return nil, err
	}
	return artifact.SaveSparse(output, model, files, func(newBlock func() (string, error)) ([]artifact.Block, []float32, error) {
		blocks, replies, err := s.writeBlocks(ctx, newBlock)
		if err != nil {
			return nil, nil, err
		}
		columns, width := int64(0), int64(s.layout.Width)
		for i, r := range replies {
			blocks[i].SHA256, blocks[i].Columns = r.GetSha256(), r.GetColumns()
			columns += r.GetColumns()
			s.norm.Squares, s.norm.Absolutes = s.norm.Squares+r.GetSquares(), s.norm.Absolutes+r.GetAbsolutes()
		}
		if !s.plan.Wide && 2*columns*(width+1) > model.Columns*width {
			return nil, nil, errMostlyStored
		}
		s.finishTail()
		plan.Correct(s.tail, s.layout, s.correction)
		return blocks, s.tail, nil
	})
}

// observe reads the tail, and gives the conversion the columns that it needs.
func (s *sparseSaver) observe(ctx context.Context) error {
	a := s.assembler(func(uint32, []float32) error { return nil })
	var needs []scaling.ColumnSpan
	if s.scaling != nil {
		s.conversion = s.scaling.ToRaw()
		needs = s.conversion.Needs()
		a.visit = func(column uint32, row []float32) error {
			s.conversion.Observe(column, row)
			return nil
		}
	}
	width := param.Key(s.layout.Width)
	for len(needs) > 0 { // those that begin in one range are read together
		end := s.plan.Ends[s.rangeOf(param.Key(needs[0].First)*width)]
		n := sort.Search(len(needs), func(i int) bool { return param.Key(needs[i].First)*width >= end })
		if err := s.readStored(ctx, param.Span{Lo: param.Key(needs[0].First) * width, Hi: param.Key(needs[n-1].End) * width}, a); err != nil {
			return err
		}
		needs = needs[n:]
	}
	if err := s.readStored(ctx, param.Span{Lo: a.end, Hi: param.Key(s.layout.Keys())}, a); err != nil {
		return err
	}
	s.tail = a.tail
	if err := a.advance(s.layout.Columns); err != nil || s.conversion == nil {
		return err
	}
	s.conversion.Finish()
	return nil
}

func (s *sparseSaver) rangeOf(key param.Key) int {
	id, _ := slices.BinarySearch(s.plan.Ends, key+1)
	return min(id, len(s.plan.Ends)-1)
}

func (s *sparseSaver) readStored(ctx context.Context, keys param.Span, to *columnAssembler) (err error) {
	for id := s.rangeOf(keys.Lo); keys.Lo < keys.Hi && id <= s.rangeOf(keys.Hi-1) && err == nil; id++ {
		err = s.client.Stored(ctx, param.RangeID(id), keys, to.add)
	}
	return err
}

// blockColumns returns the first column of a block, and the one behind its last.
func (s *sparseSaver) blockColumns(block int) (first, end int64) {
	n := int64(s.plan.Blocks)
	return int64(block) * s.layout.Columns / n, int64(block+1) * s.layout.Columns / n
}

// writeBlocks has all blocks written, each server's one after the other. It sets only the Dir of the blocks.
func (s *sparseSaver) writeBlocks(ctx context.Context, newBlock func() (string, error)) ([]artifact.Block, []*parleyv1.WriteBlockReply, error) {
	blocks, replies := make([]artifact.Block, s.plan.Blocks), make([]*parleyv1.WriteBlockReply, s.plan.Blocks)
	byServer := map[string][]int{}
	for i := range blocks {
		first, _ := s.blockColumns(i)
		address := s.order.GetRanges()[s.rangeOf(param.Key(first)*param.Key(s.layout.Width))]
		byServer[address] = append(byServer[address], i)
	}
	group, ctx := panics.WithContext(ctx)
	local := make(chan struct{}, localBlocks)
	for address, own := range byServer {
		group.Go(func() (err error) {
			shared := true
			for _, i := range own {
				if shared {
					blocks[i].Dir, replies[i], err = s.delegate(ctx, address, i, newBlock)
					shared = err == nil
					if shared {
						s.progress.add(1, len(blocks))
						continue
					}
				}
				// Use a new directory, since the server may still be writing to the first one.
				if blocks[i].Dir, err = newBlock(); err != nil {
					return err
				}
				local <- struct{}{}
				replies[i], err = s.writeBlock(ctx, i, blocks[i].Dir)
				<-local
				s.progress.add(1, len(blocks))
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
	return blocks, replies, group.Wait()
}

// delegate asks a server to write a block.
func (s *sparseSaver) delegate(ctx context.Context, address string, block int,
	newBlock func() (string, error)) (dir string, _ *parleyv1.WriteBlockReply, err error) {
	if dir, err = newBlock(); err != nil {
		return "", nil, err
	}
	conn, err := s.dial(address)
	if err != nil {
		return "", nil, err
	}
	o := s.order
	q := &parleyv1.WriteBlockRequest{Save: &parleyv1.Save{Job: o.GetJob(), Pass: o.GetPass(), Ranges: o.GetRanges(), Model: o.GetModel()},
		Dir: dir, Block: uint32(block)}
	if s.conversion != nil {
		q.Observed = s.conversion.Observed()
	}
	reply, err := parleyv1.NewHandoverClient(conn).WriteBlock(ctx, q)
	return dir, reply, err
}

// writeBlock reads the columns of a block, and writes them to a directory. It is safe for concurrent use.
func (s *sparseSaver) writeBlock(ctx context.Context, block int, dir string) (*parleyv1.WriteBlockReply, error) {
	to, err := artifact.NewBlockWriter(dir, s.layout)
	if err != nil {
		return nil, err
	}
	var norm linalg.Norms
	a := s.assembler(func(column uint32, row []float32) error {
		if s.penalized() {
			norm.Add(s.factored(column, row))
		}
		if s.conversion != nil {
			s.conversion.Columns(column, row)
		}
		return to.Add(column, row)
	})
	first, end := s.blockColumns(block)
	if s.conversion != nil {
		for _, span := range s.conversion.Needs() {
			span.First = max(span.First, uint32(first))
			if span.First < span.End {
				a.needed = append(a.needed, span)
			}
		}
	}
	width := param.Key(s.layout.Width)
	if err = s.readStored(ctx, param.Span{Lo: param.Key(first) * width, Hi: param.Key(end) * width}, a); err == nil {
		err = a.advance(end)
	}
	if err != nil {
		return nil, err
	}
	written, err := to.Close()
	return &parleyv1.WriteBlockReply{Sha256: written.SHA256, Columns: written.Columns, Squares: norm.Squares, Absolutes: norm.Absolutes}, err
}

// WriteBlock writes a block of a model that another node saves.
func (h *HandoverService) WriteBlock(ctx context.Context, q *parleyv1.WriteBlockRequest) (_ *parleyv1.WriteBlockReply, err error) {
	defer h.agent.recoverCall(ctx, q.GetSave().GetJob(), &err)
	g, err := h.agent.parametersOf(param.JobID(q.GetSave().GetJob()), q.GetSave())
	if err != nil {
		return nil, err
	}
	s := &sparseSaver{parameterWriter: *g, plan: g.described.Sparsely}
	if s.plan == nil || int(q.GetBlock()) >= s.plan.Blocks {
		return nil, param.Errorf(param.Invalid, "the model has no block %d", q.GetBlock())
	}
	if s.scaling != nil {
		s.conversion = s.scaling.ToRaw()
		s.conversion.Recall(q.GetObserved())
	}
	return s.writeBlock(ctx, int(q.GetBlock()), q.GetDir())
}

func (s *sparseSaver) assembler(visit func(column uint32, row []float32) error) *columnAssembler {
	l := s.layout
	return &columnAssembler{visit: visit, end: l.TailKey(), column: -1, row: make([]float32, l.Width), tail: make([]float32, l.Tail)}
}

// columnAssembler joins the pieces read from ranges into whole model columns, and passes each to visit. The ranges of a
// full-batch method hold individual parameters, so a range may end in the middle of a column.
type columnAssembler struct {
	visit  func(column uint32, row []float32) error
	needed []scaling.ColumnSpan // columns to visit even if no range stores them
	end    param.Key            // the first key after the columns
	column int64                // the column being assembled in row; -1 at first
	row    []float32
	tail   []float32
}

func (a *columnAssembler) add(p psclient.Piece) error {
	width := param.Key(len(a.row))
	for i, o := range p.Offsets {
		key, values := p.Lo+param.Key(o)*param.Key(p.Width), p.Weights[i*p.Width:(i+1)*p.Width]
		if key >= a.end {
			copy(a.tail[min(key-a.end, param.Key(len(a.tail))):], values)
			continue
		}
		if column := int64(key / width); column != a.column {
			if err := a.advance(column); err != nil {
				return err
			}
		}
		copy(a.row[key%width:], values)
	}
	return nil
}

// advance moves on to the column next. It first visits the current column, and any needed columns before next.
func (a *columnAssembler) advance(next int64) error {
	for a.column < next {
		if a.column >= 0 {
			if err := a.visit(uint32(a.column), a.row); err != nil {
				return err
			}
			clear(a.row)
		}
		for a.column++; len(a.needed) > 0 && int64(a.needed[0].End) <= a.column; {
			a.needed = a.needed[1:]
		}
		if len(a.needed) == 0 {
			a.column = next
		} else {
			a.column = min(next, max(a.column, int64(a.needed[0].First)))
		}
	}
	return nil
}
