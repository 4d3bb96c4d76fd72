package alstrain

import (
	"cmp"
	"math"
	"runtime"
	"slices"
	"sync"
	"unsafe"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/ps"
	"parley/trainer"
)

// arena owns allocations that may be mapped from a temporary file. They stay valid only while the arena is reachable.
type arena struct {
	config *trainer.Config
	onDisk bool  // some allocation is mapped from a file
	err    error // the error of the first allocation that failed
}

// allocate returns a zeroed slice of n elements. If it fails, it returns nil and records the error in a.err.
func allocate[T any](a *arena, n int) []T {
	var zero T
	// Pushes must be on the heap, both here and on the servers, so this leaves room for twice those of a worker.
	p := a.config.Plan
	round := 2 * 4 * int64(p.Width) * min(p.Train.Columns, p.TrainRows/int64(p.Job.Run.Workers))
	memory, onDisk, err := trainer.CacheMemory(a.config, a, n*int(unsafe.Sizeof(zero)), round, "the events and vectors")
	a.onDisk, a.err = a.onDisk || onDisk, cmp.Or(a.err, err)
	ps.AdviseHugePages(buffer.View[float32](memory))
	return buffer.View[T](memory)
}

// group has the events and vectors of one worker's users. Its user u is the model's user u·workers + worker.
type group struct {
	worker      param.Worker
	rows        int64 // the number of training rows that belong to this worker
	train, held history

	// The remaining fields are for training. prepare allocates them.
	memory, tileMemory *arena
	itemBits           []uint64  // the items of train and held, as the words of an itemSet
	extra              []float32 // for each training pair, its confidence minus 1
	tiles              []tile    // the training pairs again, with one tile for each chunk of items
	vectors            []float32
	// solved is 1 + the epoch in which vectors were last solved, or 0 if they never were. rotated says that they have
	// since been multiplied by that epoch's progress.userBasis.
	solved  int
	rotated bool
}

func (g *group) users() int { return len(g.train.offsets) - 1 }

// tile has those training pairs of a group whose items are in one chunk, ordered by user.
type tile struct {
	users, items []uint32 // each pair's user as a position in the group, and its item as one in the chunk
	weights      []float32
}

// chunking divides the items into chunks whose vectors fit in the CPU cache. Popular items share chunks, so that one
// read of a user's vector serves several pairs. It affects only speed, since each item's sum keeps its order.
type chunking struct {
	width  int
	chunks [][]uint32
	places []struct{ chunk, position uint32 } // each item's chunk, and its position there
}

func newChunking(events []int64, width int) *chunking {
	// A chunk has at most 128 KiB of vectors. It also ends once it has half of one core's share of the events, so that
	// the popular items do not all fall to one goroutine.
	const chunkFloats = 1 << 15
	c := &chunking{width: width, places: make([]struct{ chunk, position uint32 }, len(events))}
	order, share := byFrequency(events), linalg.Sum(events)/int64(2*runtime.GOMAXPROCS(0))
	for len(order) > 0 {
		n := 0
		for sum := int64(0); n < min(len(order), chunkFloats/width) && sum <= share; n++ {
			sum += events[order[n]]
			c.places[order[n]].chunk, c.places[order[n]].position = uint32(len(c.chunks)), uint32(n)
		}
		c.chunks, order = append(c.chunks, order[:n]), order[n:]
	}
	return c
}

// byFrequency returns the items, ordered from the most events to the fewest.
func byFrequency(events []int64) []uint32 {
	order := buffer.Sequence[uint32](len(events))
	slices.SortFunc(order, func(a, b uint32) int { return cmp.Or(cmp.Compare(events[b], events[a]), cmp.Compare(a, b)) })
	return order
}

// maxConfidence is the largest confidence that is accepted. At about this size, the float32 rounding errors of one pair
// outweigh all other pairs of its user.
const maxConfidence = 1e9

// setExtra sets dst to each pair's confidence minus 1, given the summed weights of the pairs' events.
func (o settings) setExtra(dst, weights []float32) error {
	var last, extra float32
	for j, weight := range weights {
		if weight != last {
			last, extra = weight, float32(o.Extra(weight))
		}
		if extra > maxConfidence {
			return param.Errorf(param.Invalid, "data.weight: the events of a user and an item add up to %g, which model.alpha %g makes a confidence above "+
				"the limit of %g: set model.confidence to log, or lower model.alpha", weight, o.Alpha, maxConfidence)
		}
		dst[j] = extra
	}
	return nil
}

// prepare allocates the user vectors, computes the confidences, and sorts the training pairs into tiles.
func (g *group) prepare(config *trainer.Config, o settings, c *chunking) error {
	g.memory, g.tileMemory = &arena{config: config}, &arena{config: config}
	g.itemBits = itemBits(len(c.places), g.train.items, g.held.items)
	n := len(g.train.items)
	g.vectors, g.extra = allocate[float32](g.memory, g.users()*o.width()), allocate[float32](g.memory, n)
	all := tile{allocate[uint32](g.tileMemory, n), allocate[uint32](g.tileMemory, n), allocate[float32](g.tileMemory, n)}
	if err := cmp.Or(g.memory.err, g.tileMemory.err); err != nil {
		return err
	}
	if err := o.setExtra(g.extra, g.train.weights); err != nil {
		return err
	}
	next := make([]uint32, len(c.chunks)+1)
	for _, item := range g.train.items {
		next[c.places[item].chunk+1]++
	}
	accumulate(next)
	g.tiles = make([]tile, len(c.chunks))
	for i := range g.tiles {
		lo, hi := next[i], next[i+1]
		g.tiles[i] = tile{all.users[lo:hi], all.items[lo:hi], all.weights[lo:hi]}
	}
	for u := range g.users() {
		for j := g.train.offsets[u]; j < g.train.offsets[u+1]; j++ {
			place := c.places[g.train.items[j]]
			at := next[place.chunk]
			all.users[at], all.items[at], all.weights[at] = uint32(u), place.position, g.extra[j]
			next[place.chunk]++
		}
	}
	return nil
}

// sumProducts sums addItemProducts over a team's groups, given the pulled rows of a set that includes their items. It
// encodes each item's result in dst(item), unless that is nil. It works on one chunk of items at a time, so that no group
// needs a matrix of its own.
func (c *chunking) sumProducts(dst func(item uint32) []float32, team []*group, set *itemSet, pulled []float32, t task) {
	width := c.width
	parallel.Do(len(c.chunks), len(pulled)+width*len(team[0].extra), func(i int) {
		chunk := c.chunks[i]
		p := borrow(len(chunk) * width)
		defer blockPool.Put(p)
		var items []uint32 // those that have a row in p
		rows := slices.Repeat([]uint32{noRow}, len(chunk))
		for j, item := range chunk {
			if !set.has(item) {
				continue
			}
			own := row(*p, len(items), width)
			t.pulled.decode(own, row(pulled, set.row(item), t.pulled.words()))
			if t.target == 0 && linalg.IsZero(own) {
				clear(dst(item)) // the item has settled
				continue
			}
			rows[j] = uint32(len(items))
			items = append(items, item)
		}
		if len(items) == 0 {
			return
		}

		sum := sumOver(team, func(g *group) *[]float32 {
			q := borrow(len(items) * width)
			clear(*q)
			add := func(pairs tile) { addItemProducts(*q, *p, g.vectors, width, pairs, t.target) }
			if len(items) == len(chunk) {
				add(g.tiles[i])
			} else {
				g.tiles[i].eachPart(rows, add)
			}
			t.pushed.round(*q)
			return q
		}, func(left, right *[]float32) *[]float32 {
			linalg.AddTo(*left, *right)
			t.pushed.round(*left)
			blockPool.Put(right)
			return left
		})
		defer blockPool.Put(sum)
		for j, item := range items {
			if own := dst(item); own != nil {
				t.pushed.encode(own, row(*sum, j, width))
			}
		}
	})
}

// noRow marks an item whose pairs eachPart leaves out.
const noRow = math.MaxUint32

// partPairs is the most pairs that eachPart copies at a time.
const partPairs = 2048

var partPool = sync.Pool{New: func() any {
	return &tile{make([]uint32, partPairs), make([]uint32, partPairs), make([]float32, partPairs)}
}}

// eachPart visits the pairs of a tile in their order, a part at a time. It replaces each item by rows[item], and leaves
// out the pairs for which that is noRow.
func (t tile) eachPart(rows []uint32, visit func(tile)) {
	part := partPool.Get().(*tile)
	defer partPool.Put(part)
	for lo := 0; lo < len(t.users); lo += partPairs {
		n := 0
		for j := lo; j < min(len(t.users), lo+partPairs); j++ {
			at := rows[t.items[j]]
			part.users[n] = t.users[j]
			part.items[n] = at
			part.weights[n] = t.weights[j]
			if at != noRow { // copying every pair and counting some needs no branch
				n++
			}
		}
		visit(tile{part.users[:n], part.items[:n], part.weights[:n]})
	}
}

// sumOver adds up of(g) for a team's groups, in the order of the binary tree of param.WorkerTeam. Ranges use the same
// order for workers that push separately, so the rounding does not depend on where the workers run.
func sumOver[T any](team []*group, of func(*group) T, add func(left, right T) T) (sum T) {
	tree := param.NewTreeSum[T](len(team))
	for i, g := range team {
		sum, _ = tree.Add(param.WorkerTeam{First: param.Worker(i), Size: 1}, of(g), add)
	}
	return sum
}

// popularity returns, for each item of a set, how many of the group's users have a training event with it.
func (g *group) popularity(set *itemSet) []float32 {
	counts := make([]float32, set.size)
	for _, item := range g.train.items {
		counts[set.row(item)]++
	}
	return counts
}
