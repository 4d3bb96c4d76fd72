package alstrain

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"slices"
	"sync"

	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// history is a sparse matrix of users by items, in CSR form. It has each user's distinct items in ascending order, with
// the summed weight of the user's events for each.
type history struct {
	memory         *arena
	offsets, items []uint32
	weights        []float32
}

func (h *history) itemsOf(user int) []uint32    { return h.items[h.offsets[user]:h.offsets[user+1]] }
func (h *history) weightsOf(user int) []float32 { return h.weights[h.offsets[user]:h.offsets[user+1]] }

// eventKey packs an event into an integer that sorts by item and then by weight. Weights are summed in that order, so
// that the sums do not depend on the order in which the rows were read.
func eventKey(item uint32, weight float32) uint64 {
	return uint64(item)<<32 | uint64(math.Float32bits(weight))
}

// appendUsers appends some users. eventsOf appends the eventKeys of one to a slice, and is called on all cores.
func (h *history) appendUsers(users int, eventsOf func(keys []uint64, user int) []uint64) {
	const spanUsers, userWork = 512, 1000
	parts := make([]struct {
		history
		keys []uint64
	}, 8*runtime.GOMAXPROCS(0))
	for first := 0; first < users; first += len(parts) * spanUsers {
		n := min(users-first, len(parts)*spanUsers)
		parallel.Spans(n, spanUsers, n*userWork, func(lo, hi int) {
			p := &parts[lo/spanUsers]
			p.history = history{offsets: p.offsets[:0], items: p.items[:0], weights: p.weights[:0]}
			for u := first + lo; u < first+hi; u++ {
				p.keys = eventsOf(p.keys[:0], u)
				p.appendUser(p.keys)
			}
		})
		for _, p := range parts[:(n+spanUsers-1)/spanUsers] {
			for _, end := range p.offsets {
				h.offsets = append(h.offsets, uint32(len(h.items))+end)
			}
			h.items = append(h.items, p.items...)
			h.weights = append(h.weights, p.weights...)
		}
	}
}

// appendUser appends a user whose events are the given eventKeys. It sorts keys in place.
func (h *history) appendUser(keys []uint64) {
	slices.Sort(keys)
	sum := 0.0
	for j, key := range keys {
		sum += float64(math.Float32frombits(uint32(key)))
		if j+1 == len(keys) || keys[j+1]>>32 != key>>32 {
			h.items, h.weights = append(h.items, uint32(key>>32)), append(h.weights, float32(min(sum, math.MaxFloat32)))
			sum = 0
		}
	}
	h.offsets = append(h.offsets, uint32(len(h.items)))
}

// newHistory returns an empty history with capacity for the given number of pairs.
func newHistory(config *trainer.Config, pairs int) (history, error) {
	a := &arena{config: config}
	h := history{a, []uint32{0}, allocate[uint32](a, pairs)[:0], allocate[float32](a, pairs)[:0]}
	return h, a.err
}

type event struct {
	user, item uint32
	weight     float32
}

// eventList collects events in any order.
type eventList struct {
	memory *arena
	full   [][]event
	last   []event
}

func (l *eventList) add(events []event) {
	for len(events) > 0 && l.memory.err == nil {
		if len(l.last) == cap(l.last) {
			l.full, l.last = append(l.full, l.last), allocate[event](l.memory, min(1024+2*len(l.last), 1<<18))[:0]
		}
		n := min(len(events), cap(l.last)-len(l.last))
		l.last, events = append(l.last, events[:n]...), events[n:]
	}
}

// byUser sorts the events into a history with the given number of users, and empties the list.
func (l *eventList) byUser(users int) (history, error) {
	blocks, memory := append(l.full, l.last), l.memory
	defer runtime.KeepAlive(memory)
	*l = eventList{}
	next := make([]uint32, users+1)
	for _, block := range blocks {
		for _, e := range block {
			next[e.user+1]++
		}
	}
	accumulate(next)
	keys := allocate[uint64](memory, int(next[users]))
	h, err := newHistory(memory.config, len(keys))
	if err = cmp.Or(memory.err, err); err != nil {
		return h, err
	}
	for _, block := range blocks {
		for _, e := range block {
			keys[next[e.user]] = eventKey(e.item, e.weight)
			next[e.user]++
		}
	}
	starts := slices.Insert(next[:users], 0, 0) // next has advanced to the end of each user
	h.appendUsers(users, func(own []uint64, u int) []uint64 { return append(own, keys[starts[u]:starts[u+1]]...) })
	return h, nil
}

// accumulate replaces counts by their prefix sums.
func accumulate(counts []uint32) {
	for i := 1; i < len(counts); i++ {
		counts[i] += counts[i-1]
	}
}

// usersOf returns the number of users that worker w owns, if there are all users in total.
func usersOf(w param.Worker, workers, all int) int { return (all + workers - 1 - int(w)) / workers }

// groupReader collects the events of some workers from all shards of the training data.
type groupReader struct {
	config *trainer.Config
	// searches says that the events are for the hyperparameter search, which must not see the rows of data.holdout.
	// With data.split, the search holds out the latest fold of the training rows instead.
	searches bool
	// onRead is told the number of further rows of the wanted workers that have been read. It may be nil.
	onRead  func(rows int)
	batches sync.Pool // of *[]eventBatch, indexed by worker

	mu     sync.Mutex    // guards the contents of the lists, and events
	lists  []*groupLists // indexed by worker; nil for workers whose events are not collected
	events []int64       // for each item, the number of training events collected
}

// eventBatch has one worker's events of one run of rows.
type eventBatch struct {
	train, held []event
	rows        int64
}

type groupLists struct {
	train, held eventList
	rows        int64
}

func newGroupReader(config *trainer.Config, workers int, wanted []param.Worker) *groupReader {
	r := &groupReader{config: config, lists: make([]*groupLists, workers), events: make([]int64, config.Plan.Train.Columns)}
	r.batches.New = func() any { return new(make([]eventBatch, workers)) }
	for _, w := range wanted {
		r.lists[w] = &groupLists{train: eventList{memory: &arena{config: config}}, held: eventList{memory: &arena{config: config}}}
	}
	return r
}

// add collects the events of some rows. It is safe for concurrent use, and does most of its work without the lock.
func (r *groupReader) add(rows batch.Selection) {
	batches := r.batches.Get().(*[]eventBatch)
	defer r.batches.Put(batches)
	if wanted := r.divide(*batches, rows); r.onRead != nil {
		r.onRead(wanted)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for w, own := range r.lists {
		if own == nil {
			continue
		}
		b := &(*batches)[w]
		own.rows += b.rows
		own.train.add(b.train)
		own.held.add(b.held)
		for _, e := range b.train {
			r.events[e.item]++
		}
		*b = eventBatch{train: b.train[:0], held: b.held[:0]}
	}
}

// divide appends the events of the wanted workers to their batches. It returns the number of rows that these workers
// own, including those that are held out.
func (r *groupReader) divide(batches []eventBatch, rows batch.Selection) (wanted int) {
	p, workers := r.config.Plan, uint32(len(r.lists))
	trains, heldOut := p.Members(plan.SetTrain, rows.FirstRow, rows.Folds), p.Members(plan.SetHoldout, rows.FirstRow, rows.Folds)
	for i := range rows.Rows() {
		user, item, weight := rows.Event(i)
		w := uint32(max(0, user)) % workers
		if r.lists[w] == nil {
			continue
		}
		wanted++
		own, at := &batches[w], rows.Position(i)
		training, e := trains(at), event{uint32(user) / workers, uint32(item), weight}
		if training {
			own.rows++
		}
		switch {
		case user < 0 || weight == 0:
		case training && !(r.searches && p.Train.HasFolds() && p.Part(rows.CSR, at) == 1):
			own.train = append(own.train, e)
		case training || !r.searches && heldOut(at):
			own.held = append(own.held, e)
		}
	}
	return wanted
}

// group returns the group of one of the wanted workers. All shards must have been added.
func (r *groupReader) group(w param.Worker) (g *group, err error) {
	own, users := r.lists[w], usersOf(w, len(r.lists), int(r.config.Plan.Train.Users))
	g = &group{worker: w, rows: own.rows}
	if g.train, err = own.train.byUser(users); err == nil {
		g.held, err = own.held.byUser(users)
	}
	return g, err
}

// eventLoader is the trainer.ShardLoader of a dataset of events.
type eventLoader interface {
	// EachRun calls add concurrently, with at least all events of the wanted users.
	EachRun(ctx context.Context, wanted batch.KeySet, add func(batch.Selection)) error
}

// read adds all events of the wanted workers.
func (r *groupReader) read(ctx context.Context) error {
	wanted := slices.Repeat([]byte{'0'}, len(r.lists))
	for w, own := range r.lists {
		if own != nil {
			wanted[w] = '1'
		}
	}
	return r.config.Train.(eventLoader).EachRun(ctx, batch.KeySet(wanted), r.add)
}
