package alstrain

import (
	"bufio"
	"context"
	"io"
	"runtime"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/method/als"
)

// export is a worker's part of the saved model. Its sections are the number of users, the offsets into their lists of
// seen items, those lists, and the padded user vectors, all as little-endian 32-bit words.
type export struct {
	sections [][]byte
	memory   []*arena
}

func newExport(g *group) *export {
	h := &g.train
	return &export{[][]byte{buffer.View[byte]([]uint32{uint32(g.users())}), buffer.View[byte](h.offsets), buffer.View[byte](h.items), buffer.View[byte](g.vectors)},
		[]*arena{h.memory, g.memory}}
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

// partReader reads an export, and keeps its first error.
type partReader struct {
	*bufio.Reader
	offsets []uint32
	err     error
}

func (r *partReader) read(words []uint32) []uint32 {
	if r.err == nil {
		_, r.err = io.ReadFull(r, buffer.View[byte](words))
	}
	return words
}

// Gather reads the exports of all workers in parallel, interleaves their users into index order, and adds the resulting
// files to a model's files.
func (Hooks) Gather(files map[string][]byte, j *job.Job, parts []io.Reader) error {
	o, readers := settingsOf(j), make([]partReader, len(parts))
	err := eachPart(readers, func(w int, r *partReader) {
		r.Reader = bufio.NewReaderSize(parts[w], 1<<20)
		users := r.read(make([]uint32, 1))[0]
		r.offsets = r.read(make([]uint32, users+1))
	})
	if err != nil {
		return err
	}
	var users, pairs int
	for _, r := range readers {
		users, pairs = users+len(r.offsets)-1, pairs+int(r.offsets[len(r.offsets)-1])
	}
	d, err := als.AddFiles(files, o.Objective, users, o.Rank, pairs)
	if err != nil {
		return err
	}
	for u := range users {
		r, at := &readers[u%len(parts)], u/len(parts)
		d.Offsets[u+1] = d.Offsets[u] + r.offsets[at+1] - r.offsets[at]
	}
	return eachPart(readers, func(w int, r *partReader) {
		for u := w; u < users; u += len(parts) {
			r.read(d.Seen[d.Offsets[u]:d.Offsets[u+1]])
		}
		vector := make([]uint32, o.width())
		for u := w; u < users; u += len(parts) {
			copy(row(d.UserFactors, u, o.Rank), buffer.View[float32](r.read(vector)))
		}
	})
}

// eachPart calls read with the reader of each worker, in parallel, and returns the first error of a reader.
func eachPart(readers []partReader, read func(w int, r *partReader)) error {
	return parallel.Try(context.Background(), len(readers), func(_ context.Context, w int) error { // the readers have a context
		read(w, &readers[w])
		return readers[w].err
	})
}
