package alstrain

import (
	"bufio"
	"cmp"
	"io"
	"runtime"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/method/als"
)

// export is a worker's part of the saved model, in the order in which the model's file needs it. Its sections are the
// numbers of users and pairs, the padded user vectors, each user's number of seen items, and the lists of those items,
// each preceded by its length. All are little-endian 32-bit words.
type export struct {
	sections [][]byte
	memory   *arena
}

func newExport(g *group) (*export, error) {
	users, pairs := g.users(), len(g.train.items)
	words := allocate[uint32](g.memory, 2*users+pairs)
	if g.memory.err != nil {
		return nil, g.memory.err
	}
	words = words[:users]
	for u := range users {
		words[u] = uint32(len(g.train.itemsOf(u)))
		words = append(append(words, words[u]), g.train.itemsOf(u)...)
	}
	sizes := []uint32{uint32(users), uint32(pairs)}
	return &export{[][]byte{buffer.View[byte](sizes), buffer.View[byte](g.vectors), buffer.View[byte](words)}, g.memory}, nil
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
	parts []*bufio.Reader
	words []uint32
	err   error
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

// Gather adds the objective to a model's files, and returns the file of the users. That is written while the exports of
// the workers are read, and interleaves their users into index order.
func (Hooks) Gather(files map[string][]byte, j *job.Job, parts []io.Reader) (artifact.TensorStream, error) {
	const bufferBytes, pieceWords = 16 << 20, 1 << 16
	o, r := settingsOf(j), new(exportReader)
	var users, pairs int
	for w, part := range parts {
		r.parts = append(r.parts, bufio.NewReaderSize(part, min(1<<20, bufferBytes/len(parts))))
		sizes := r.read(w, 2)
		users, pairs = users+int(sizes[0]), pairs+int(sizes[1])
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
	stream, err := als.AddFiles(files, o.Objective, users, o.Rank, pairs)
	stream.Fill = func(to *artifact.Writer) error {
		floats, offset := func(words []uint32) error { return to.Float32(buffer.View[float32](words)) }, []uint32{0}
		tensor(floats, nil, func(u int) []uint32 { return r.read(u, o.width())[:o.Rank] })
		tensor(to.Uint32, []uint32{0}, func(u int) []uint32 {
			offset[0] += r.read(u, 1)[0]
			return offset
		})
		tensor(to.Uint32, nil, func(u int) []uint32 { return r.read(u, int(r.read(u, 1)[0])) })
		return r.err
	}
	return stream, cmp.Or(r.err, err)
}
