package agent

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/ps/optim"
	"parley/ps/psserver"
)

// jobRanges is a parameter server's work for one job. It creates, restores, moves and replicates the job's ranges.
type jobRanges struct {
	*jobScope
	storage *jobStorage

	creating sync.Mutex // held while ranges are made
	era      uint64     // of those that were made last

	transfers *semaphore.Weighted // of new replicas
	mu        sync.Mutex
	replicas  replicaClients
}

// create makes ranges, in place of those that are here.
func (w *jobRanges) create(m *parleyv1.Create) {
	w.group.Go(func() {
		w.creating.Lock() // in the order of eras
		defer w.creating.Unlock()
		err := w.makeRanges(m)
		w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Created{Created: &parleyv1.Created{Job: string(w.id), Era: m.GetEra(), Fault: rpc.Fault(err)}}})
	})
}

func (w *jobRanges) makeRanges(m *parleyv1.Create) error {
	if m.GetEra() < w.era {
		return param.Errorf(param.Stale, "ranges of era %d: this node has those of %d", m.GetEra(), w.era)
	}
	w.era = m.GetEra()
	if err := w.storage.checkCheckpointPermission(m.GetSpec()); err != nil {
		return err
	}
	specs, err := rangeSpecs(m)
	if err != nil {
		return err
	}
	var ranges []*ps.Range
	if m.GetFrom() != nil && len(specs) > 0 {
		store, err := w.storage.openStore(m.GetSpec())
		if err != nil {
			return err
		}
		if ranges, err = w.restore(store, m, specs); err != nil {
			return err
		}
	} else {
		release, err := w.reserveNew(specs, float64(m.GetUsed())/float64(max(1, m.GetKeys())))
		if err != nil {
			return err
		}
		defer release()
		ranges = buffer.Map(specs, ps.NewRange)
		if err := w.applyWarmStart(m, ranges); err != nil {
			return err
		}
		if err := w.applySeed(m, ranges); err != nil {
			return err
		}
	}
	for _, r := range ranges {
		r.SetTerms(param.Term(m.GetFloor()))
	}
	w.stopping.Lock() // nobody would drop the ranges of a job that has ended meanwhile
	defer w.stopping.Unlock()
	if w.ctx.Err() != nil {
		return context.Cause(w.ctx)
	}
	w.agent.config.Ranges.Protect(w.id, m.GetPass())
	return w.agent.config.Ranges.Create(w.id, int(m.GetEra()), ranges)
}

// specsOf returns the specifications of an order's ranges.
func specsOf(m *parleyv1.Create) ([]ps.Spec, error) {
	j, err := job.Decode(m.GetSpec())
	if err != nil {
		return nil, err
	}
	var penalty *scaling.Penalty
	if len(m.GetPenalty()) > 0 {
		if err := rpc.Unpack(m.GetPenalty(), &penalty); err != nil {
			return nil, err
		}
	}
	j.Model.L1 = penalty.L1(j.Model.L1)
	training, err := method.New(method.Settings{Job: j, Layers: layersOf(m), PerEpoch: param.Round(m.GetPerTally()), Penalized: param.Key(m.GetPenalized())})
	if err != nil {
		return nil, err
	}
	var specs []ps.Spec
	initial := initializerOf(j, m)
	for _, r := range m.GetRanges() {
		spec := ps.Spec{ID: param.RangeID(r.GetRange()), Span: param.Span{Lo: param.Key(r.GetLo()), Hi: param.Key(r.GetHi())}, Width: int(r.GetWidth()),
			Workers: j.Run.Workers, Penalized: param.Key(m.GetPenalized()), Penalty: penalty, PerTally: param.Round(m.GetPerTally()),
			Dense: r.GetDense(), Wide: m.GetWide(), Initial: initial, Mode: modes[j.Run.Consistency], Staleness: param.Round(j.Run.Staleness)}
		if !spec.Dense {
			spec.Admission = ps.AdmissionPolicy{MinCount: uint32(j.Model.MinCount), TTL: param.Round(j.Model.TTL)}
		}
		spec.Method = training.Server(spec.Span)
		if rule, ok := spec.Method.(optim.Rule); ok && !spec.Dense && plan.DefersL2(j, spec.Penalized) {
			spec.Method = optim.DeferL2(rule)
		}
		if err := spec.Validate(); err != nil {
			return nil, err
		}
		specs = append(specs, spec)
	}
	return specs, nil
}

// modes are the modes of a range by run.consistency.
var modes = map[string]ps.ConsistencyMode{"bsp": ps.BSP, "ssp": ps.SSP, "asp": ps.ASP}

// yield hands a range over to another server.
func (w *jobRanges) yield(m *parleyv1.Yield) {
	w.group.Go(func() {
		id := param.RangeID(m.GetRange())
		err := w.handOver(m)
		if err != nil {
			w.agent.config.Ranges.CancelMove(w.id, id)
		} else {
			w.agent.config.Ranges.Forget(w.id, id)
			w.cancelReplication(id)
		}
		w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Yielded{Yielded: &parleyv1.Yielded{Job: string(w.id),
			Range: m.GetRange(), Fault: rpc.Fault(err)}}})
	})
}

// handOverPiece is the number of bytes in one message of a handover.
const handOverPiece = 1 << 20

func (w *jobRanges) handOver(m *parleyv1.Yield) error {
	conn, err := w.agent.dialer.data(m.GetTo())
	if err != nil {
		return err
	}
	stream, err := parleyv1.NewHandoverClient(conn).Adopt(w.ctx)
	if err != nil {
		return rpc.FromError(err)
	}
	y, err := w.agent.config.Ranges.Yield(w.id, param.RangeID(m.GetRange()))
	if err != nil {
		return err
	}
	return w.sendRange(stream, y, m.GetSpec(), &parleyv1.AdoptPiece{})
}

// sendRange sends the whole state of a range to another server. The first piece says whether it is a replica.
func (w *jobRanges) sendRange(stream grpc.ClientStreamingClient[parleyv1.AdoptPiece, parleyv1.AdoptReply],
	y *psserver.RangeTransfer, job []byte, first *parleyv1.AdoptPiece) error {
	header, sections := y.Handover.Encode()
	initial, _ := y.Spec.Initial.(randomInitializer)
	first.Header = header
	first.Create = &parleyv1.Create{Job: string(w.id), Spec: job, Era: uint64(y.Era),
		PerTally: uint64(y.Spec.PerTally), Penalized: uint64(y.Spec.Penalized), Layers: initial.layers, Pass: y.Pass, Wide: y.Spec.Wide,
		Ranges: []*parleyv1.Range{{Range: uint32(y.Spec.ID), Lo: uint64(y.Spec.Span.Lo), Hi: uint64(y.Spec.Span.Hi),
			Dense: y.Spec.Dense, Width: uint32(y.Spec.Width)}}}
	if y.Spec.Penalty != nil {
		first.Create.Penalty = rpc.Pack(y.Spec.Penalty)
	}
	// After io.EOF, CloseAndRecv returns the actual error.
	if err := sendSections(stream, first, sections); err != nil && !errors.Is(err, io.EOF) {
		return rpc.FromError(err)
	}
	_, err := stream.CloseAndRecv()
	return rpc.FromError(err)
}

func sendSections(stream grpc.ClientStreamingClient[parleyv1.AdoptPiece, parleyv1.AdoptReply], first *parleyv1.AdoptPiece, sections []ps.Section) error {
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

func (w *jobRanges) fence(m *parleyv1.FenceOrder) {
	answer := &parleyv1.Fenced{Job: string(w.id)}
	var workers []param.Worker
	var terms []param.Term
	for _, f := range m.GetFences() {
		workers, terms = append(workers, param.Worker(f.GetWorker())), append(terms, param.Term(f.GetTerm()))
	}
	ids := rpc.Numbers[param.RangeID](m.GetRanges())
	w.agent.config.Ranges.Fence(w.id, ids, workers, terms, func(next []param.Round, err error) {
		answer.Fault = rpc.Fault(err)
		for i, n := range next {
			answer.Fences = append(answer.Fences, &parleyv1.Fence{Worker: uint32(workers[i]), Term: uint64(terms[i]), Next: uint64(n)})
		}
		w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Fenced{Fenced: answer}})
	})
}

// ensureMemory returns an error unless new ranges of so many bytes fit into the server. The ranges that they
// replace are dropped first if there is no room for both. The caller holds w.creating.
func (w *jobRanges) ensureMemory(bytes int64) error {
	server := w.agent.config.Ranges
	if server.CheckMemory(w.id, bytes) == nil {
		return nil
	}
	if err := server.Create(w.id, int(w.era), nil); err != nil {
		return err
	}
	return server.CheckMemory(w.id, bytes)
}

// reserveNew reserves memory for ranges that start without a checkpoint. used is the fraction of all keys that the data
// is known to use. It also fails if there would be no memory for the ranges to grow to that fraction.
func (w *jobRanges) reserveNew(specs []ps.Spec, used float64) (release func(), err error) {
	if w.agent.config.Embedded { // the trainers check the footprint of the whole process, and can say what it needs
		used = 0
	}
	if err := w.ensureMemory(grownBytes(specs, used)); err != nil {
		return nil, err
	}
	return w.agent.config.Ranges.Reserve(w.ctx, w.id, grownBytes(specs, 0))
}

// grownBytes returns the memory of some ranges once the data has used a fraction of their keys.
func grownBytes(specs []ps.Spec, used float64) (bytes int64) {
	for _, spec := range specs {
		grown := int64(0)
		if spec.Admission.MinCount <= 1 && spec.Admission.TTL == 0 {
			grown = int64(used * float64(spec.FullBytes()))
		}
		bytes += max(spec.Bytes(), grown)
	}
	return bytes
}
