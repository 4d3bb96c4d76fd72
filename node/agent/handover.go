package agent

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"time"

	"google.golang.org/grpc"

	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/ps/psserver"
)

// yield hands a range over to another server.
func (w *jobRanges) yield(m *parleyv1.Yield) {
	w.group.Go(func() {
		id := m.GetRange()
		err := w.handOver(m)
		if err != nil {
			w.agent.config.Ranges.CancelMove(w.id, id)
		} else {
			w.agent.config.Ranges.Forget(w.id, id)
			w.cancelReplication(id)
		}
		w.send(&parleyv1.Yielded{Range: id, Fault: parleyv1.FaultOf(err)})
	})
}

// handOverPiece is the number of bytes in one message of a handover.
const handOverPiece = 1 << 20

type adoptStream = grpc.ClientStreamingClient[parleyv1.AdoptPiece, parleyv1.AdoptReply]

// pieceTimeout is how long one piece of a range may take. The whole transfer may take any time.
const pieceTimeout = 25 * time.Second

var errStalled = param.Errorf(param.Retryable, "the transfer has made no progress for %v", pieceTimeout)

// watchedTransfer is a stream whose context ends when it stalls.
type watchedTransfer struct {
	adoptStream
	ctx    context.Context
	cancel context.CancelCauseFunc
	timer  *time.Timer
	pieces int
}

// watchTransfer returns a watchedTransfer. The caller opens its stream with its context, and finally calls stop.
func watchTransfer(ctx context.Context) *watchedTransfer {
	t := new(watchedTransfer)
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	t.timer = time.AfterFunc(pieceTimeout, func() { t.cancel(errStalled) })
	return t
}

func (t *watchedTransfer) stop() {
	t.timer.Stop()
	t.cancel(nil)
}

func (t *watchedTransfer) Send(piece *parleyv1.AdoptPiece) error {
	t.pieces++
	t.timer.Reset(pieceTimeout)
	return t.adoptStream.Send(piece)
}

// CloseAndRecv allows more time for a large range, which the receiver must build before it replies.
func (t *watchedTransfer) CloseAndRecv() (*parleyv1.AdoptReply, error) {
	t.timer.Reset(pieceTimeout + time.Duration(t.pieces)*time.Second/4)
	return t.adoptStream.CloseAndRecv()
}

// explain replaces the error of a call by the reason for which the transfer was given up, if it was.
func (t *watchedTransfer) explain(err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or(context.Cause(t.ctx), rpc.FromError(err))
}

// openTransfer begins a transfer to another server.
func (w *jobRanges) openTransfer(ctx context.Context, to string) (*watchedTransfer, error) {
	conn, err := w.agent.dialer.data(to)
	if err != nil {
		return nil, err
	}
	t := watchTransfer(ctx)
	t.adoptStream, err = parleyv1.NewHandoverClient(conn).Adopt(t.ctx)
	if err != nil {
		defer t.stop()
		return nil, t.explain(err)
	}
	t.timer.Stop() // until the first piece, since the range may have to finish a long computation first
	return t, nil
}

func (w *jobRanges) handOver(m *parleyv1.Yield) error {
	stream, err := w.openTransfer(w.ctx, m.GetTo())
	if err != nil {
		return err
	}
	defer stream.stop()
	y, err := w.agent.config.Ranges.Yield(w.id, m.GetRange())
	if err != nil {
		return err
	}
	w.moving.Add(1)
	defer w.moving.Add(-1)
	return w.sendRange(stream, y, m.GetSpec(), &parleyv1.AdoptPiece{})
}

// sendRange sends the whole state of a range to another server. The first piece says whether it is a replica.
func (w *jobRanges) sendRange(stream *watchedTransfer, y *psserver.RangeTransfer, job []byte, first *parleyv1.AdoptPiece) error {
	header, sections := y.Handover.Encode()
	initial, _ := y.Spec.Initial.(randomInitializer)
	first.Header = header
	first.Create = &parleyv1.Create{Job: string(w.id), Spec: job, Era: int64(y.Era),
		PerTally: y.Spec.PerTally, Penalized: y.Spec.Penalized, Layers: initial.layers, Pass: y.Pass, Wide: y.Spec.Wide,
		Ranges: []*parleyv1.Range{{Range: y.Spec.ID, Lo: y.Spec.Span.Lo, Hi: y.Spec.Span.Hi,
			Dense: y.Spec.Dense, Width: uint32(y.Spec.Width)}}}
	if y.Spec.Penalty != nil {
		first.Create.Penalty = rpc.Pack(y.Spec.Penalty)
	}
	// After io.EOF, CloseAndRecv returns the actual error.
	if err := sendSections(stream, first, sections); err != nil && !errors.Is(err, io.EOF) {
		return stream.explain(err)
	}
	_, err := stream.CloseAndRecv()
	return stream.explain(err)
}

func sendSections(stream adoptStream, first *parleyv1.AdoptPiece, sections []ps.Section) error {
	if err := stream.Send(first); err != nil {
		return err
	}
	for _, s := range sections {
		data := s.Data
		for first := true; first || len(data) > 0; first = false {
			n := min(handOverPiece, len(data))
			if err := stream.Send(&parleyv1.AdoptPiece{Section: s.Name, Data: data[:n]}); err != nil {
				return err
			}
			data = data[n:]
		}
	}
	return nil
}

// HandoverService receives ranges and replicas from other servers, and writes blocks of models.
type HandoverService struct {
	parleyv1.UnimplementedHandoverServer
	ranges *psserver.Server
	agent  *Agent
}

// Adopt takes in a range.
func (h *HandoverService) Adopt(stream grpc.ClientStreamingServer[parleyv1.AdoptPiece, parleyv1.AdoptReply]) (err error) {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	defer h.agent.recoverCall(stream.Context(), first.GetCreate().GetJob(), &err)
	specs, err := rangeSpecs(first.GetCreate())
	if err != nil {
		return err
	}
	if len(specs) != 1 {
		return param.Errorf(param.Invalid, "a handover of %d ranges", len(specs))
	}
	id := param.JobID(first.GetCreate().GetJob())
	sections, err := receiveSections(stream, sizeOf(specs[0]), func(received int64) error {
		// Building the range takes memory in addition to the received data.
		return h.ranges.CheckMemory(id, max(received, specs[0].Bytes()))
	})
	if err != nil {
		return err
	}
	state, err := ps.DecodeHandover(first.GetHeader(), sections...)
	if err != nil {
		return err
	}
	r, err := ps.Adopt(specs[0], state)
	if err != nil {
		return err
	}
	h.ranges.Protect(id, first.GetCreate().GetPass())
	if era := int(first.GetCreate().GetEra()); first.GetCopy() {
		err = h.ranges.AdoptReplica(id, param.ReplicaView(first.GetView()), era, r)
	} else {
		err = h.ranges.Adopt(id, era, r)
	}
	if err != nil {
		return err
	}
	return stream.SendAndClose(&parleyv1.AdoptReply{})
}

// sizeOf returns an upper bound on the bytes of a range that is handed over: the state of its keys, the data to
// reconstruct its previous version, and one contribution from each worker. The state of a full-batch method need not
// follow its keys, as with the histograms and the log of boosted trees, so only the node's memory bounds it.
func sizeOf(s ps.Spec) int {
	if s.FullBatch() != nil {
		return math.MaxInt
	}
	return 1<<20 + s.Span.Len()*(4*s.Slots()+8)*(2+s.Workers)
}

// receiveSections reads up to limit bytes, as long as fits accepts their number.
func receiveSections(stream grpc.ClientStreamingServer[parleyv1.AdoptPiece, parleyv1.AdoptReply], limit int,
	fits func(received int64) error) (sections []ps.Section, err error) {
	for received := 0; ; {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return sections, nil
		}
		if err != nil {
			return nil, err
		}
		received += len(m.GetData()) + len(m.GetSection())
		if received > limit {
			return nil, param.Errorf(param.Invalid, "the received range exceeds its maximum size")
		}
		if err := fits(int64(received)); err != nil {
			return nil, err
		}
		if n := len(sections); n == 0 || sections[n-1].Name != m.GetSection() {
			sections = append(sections, ps.Section{Name: m.GetSection()})
		}
		last := &sections[len(sections)-1]
		last.Data = append(last.Data, m.GetData()...)
	}
}
