package alstrain

import (
	"cmp"
	"io"
	"math"
	"runtime"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/method/als"
)

// export is a worker's part of the saved model, in the order in which the model's file needs it. All of it is in
// little-endian 32-bit words. Its sections are:
//
//   - the numbers of users and pairs, and 1 if it has weights, or else 0;
//   - the padded user vectors;
//   - each user's number of seen items;
//   - the lists of those items, each preceded by its length;
//   - likewise the lists of their weights. If all count like the weight 1, only the lengths are there.
type export struct {
	sections [][]byte
	memory   *arena
}

func newExport(g *group, confidence string) (*export, error) {
	users, pairs := g.users(), len(g.train.items)
	weighted := confidence != als.Binary && slices.ContainsFunc(g.train.weights, func(w float32) bool { return w != 1 })
	lengths := allocate[uint32](g.memory, users)
	for u := range lengths {
		lengths[u] = uint32(len(g.train.itemsOf(u)))
	}
	sizes := []uint32{uint32(users), uint32(pairs), 0}
	items := prefixed(g.memory, lengths, g.train.items)
	weights := lengths
	if weighted {
		sizes[2] = 1
		weights = prefixed(g.memory, lengths, buffer.View[uint32](g.train.weights))
	}
	if g.memory.err != nil {
		return nil, g.memory.err
	}
	sections := [][]byte{buffer.View[byte](sizes), buffer.View[byte](g.vectors),
		buffer.View[byte](lengths), buffer.View[byte](items), buffer.View[byte](weights)}
	return &export{sections, g.memory}, nil
}

// prefixed divides words into lists of the given lengths, and returns them with its length before each.
func prefixed(memory *arena, lengths, words []uint32) []uint32 {
	lists := allocate[uint32](memory, len(lengths)+len(words))[:0]
	if memory.err != nil {
		return nil
	}
	for _, n := range lengths {
		lists = append(append(lists, n), words[:n]...)
		words = words[n:]
	}
	return lists
}

// ReadPart implements trainer.WorkerModel.
func (c *cache) ReadPart(dst []byte, w param.Worker, offset int64) (int, error) {
	x, ok := c.exports.Load(w)
	if !ok {
		return 0, param.Errorf(param.NotOwner, "worker %d was not evaluated on this node", w)
	}
	defer runtime.KeepAlive(x)
	for _, section := range x.(*export).sections {
		if offset < int64(len(section)) {
			return copy(dst, section[offset:]), nil
		}
		offset -= int64(len(section))
	}
	return 0, nil
}

// exportReader reads the exports of all workers. After its first error it returns zeros.
type exportReader struct {
	parts    []io.Reader
	weighted []bool // for each part, whether it has weights
	words    []uint32
	err      error
}

// read returns the next n words of the export that has a user. They are valid until the next call.
func (r *exportReader) read(user, n int) []uint32 {
	r.words = slices.Grow(r.words[:0], n)[:n]
	if r.err == nil {
		_, r.err = io.ReadFull(r.parts[user%len(r.parts)], buffer.View[byte](r.words))
	}
	if r.err != nil {
		clear(r.words)
	}
	return r.words
}

// readWeights returns the bits of a user's weights, as read does.
func (r *exportReader) readWeights(user int) []uint32 {
	n := int(r.read(user, 1)[0])
	if r.weighted[user%len(r.parts)] {
		return r.read(user, n)
	}
	return slices.Repeat([]uint32{math.Float32bits(1)}, n)
}

// Gather adds the objective to a model's files, and returns the file of the users. That is written while the exports of
// the workers are read, and interleaves their users into index order.
func (Hooks) Gather(files map[string][]byte, j *job.Job, parts []io.Reader) (artifact.TensorStream, error) {
	const pieceWords = 1 << 16
	o, r := settingsOf(j), &exportReader{parts: parts}
	var users, pairs int
	for w := range parts {
		sizes := r.read(w, 3)
		users += int(sizes[0])
		pairs += int(sizes[1])
		r.weighted = append(r.weighted, sizes[2] != 0)
	}
	weights := 0
	if slices.Contains(r.weighted, true) {
		weights = pairs
	}
	// tensor writes the words of each user, in large pieces.
	tensor := func(write func([]uint32) error, piece []uint32, of func(user int) []uint32) {
		for u := 0; u < users && r.err == nil; u++ {
			piece = append(piece, of(u)...)
			if len(piece) >= pieceWords || u == users-1 {
				r.err, piece = cmp.Or(r.err, write(piece)), piece[:0]
			}
		}
	}
	stream, err := als.AddFiles(files, o.Objective, users, o.Rank, pairs, weights)
	stream.Fill = func(to *artifact.Writer) error {
		floats, offset := func(words []uint32) error { return to.Float32(buffer.View[float32](words)) }, []uint32{0}
		tensor(floats, nil, func(u int) []uint32 { return r.read(u, o.width())[:o.Rank] })
		tensor(to.Uint32, []uint32{0}, func(u int) []uint32 {
			offset[0] += r.read(u, 1)[0]
			return offset
		})
		tensor(to.Uint32, nil, func(u int) []uint32 { return r.read(u, int(r.read(u, 1)[0])) })
		if weights > 0 {
			tensor(floats, nil, r.readWeights)
		}
		return r.err
	}
	return stream, cmp.Or(r.err, err)
}
