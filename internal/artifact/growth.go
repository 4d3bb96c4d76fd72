package artifact

import (
	"context"
	"os"
	"runtime"
	"sync"
)

// Growth lets the tensor files of a model be read while Save writes them, so that a large model can be copied to
// another machine meanwhile. It is safe for concurrent use, and Save never waits for a reader.
//
// A reader may get only a part of the files, or those of a save that then fails. It must compare their hashes with those
// of the finished model, as EarlyFiles does.
type Growth struct {
	mu      sync.Mutex
	files   []*growingFile // in the order in which they are written; empty until Save has begun with them
	ended   bool           // no file grows any more
	changed chan struct{}  // closed at the next change; nil while no reader waits
}

// growingFile is a file of a Growth.
type growingFile struct {
	growth     *Growth
	name, path string
	size       int64 // of the complete file
	final      int64 // how many of its first bytes are written and will not change; guarded by growth.mu
}

// GrowthOf returns the Growth of the next Save of a model.
func GrowthOf(m *Model) *Growth {
	m.growth = new(Growth)
	return m.growth
}

// change makes a change under the lock, and wakes the readers.
func (g *Growth) change(do func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	do()
	if g.changed != nil {
		close(g.changed)
		g.changed = nil
	}
}

// add notes that n more bytes of the file are final.
func (f *growingFile) add(n int64) { f.growth.change(func() { f.final += n }) }

// await returns how many bytes of a file are final, once these are more than read. It returns read if no more will come.
func (f *growingFile) await(ctx context.Context, read int64) (int64, error) {
	g := f.growth
	for {
		g.mu.Lock()
		final, ended := f.final, g.ended
		if g.changed == nil {
			g.changed = make(chan struct{})
		}
		changed := g.changed
		g.mu.Unlock()
		if final > read || ended {
			return final, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return read, context.Cause(ctx)
		}
	}
}

// Follow passes the files to send as they grow, in pieces that fit into buffer, together with each file's name and its
// whole size. It passes none if they have fewer than leastBytes together, or if Save has not begun with them yet.
func (g *Growth) Follow(ctx context.Context, leastBytes int64, buffer []byte,
	send func(name string, size int64, piece []byte) error) error {
	g.mu.Lock()
	files := g.files
	g.mu.Unlock()
	var total int64
	for _, f := range files {
		total += f.size
	}
	// Windows cannot rename a directory that has an open file, so a reader would make Save fail there.
	if total < leastBytes || runtime.GOOS == "windows" {
		return nil
	}
	for _, f := range files {
		if complete, err := f.follow(ctx, buffer, send); !complete {
			return err
		}
	}
	return nil
}

// follow sends one file, and reports whether all of it was sent.
func (f *growingFile) follow(ctx context.Context, buffer []byte,
	send func(name string, size int64, piece []byte) error) (complete bool, err error) {
	if _, err := f.await(ctx, 0); err != nil {
		return false, err
	}
	// If Save has ended, it has renamed or deleted the file's directory. An open file stays readable.
	file, err := os.Open(f.path)
	if err != nil {
		return false, nil
	}
	defer file.Close()
	for read := int64(0); read < f.size; {
		final, err := f.await(ctx, read)
		if err != nil || final == read {
			return false, err
		}
		piece := buffer[:min(int64(len(buffer)), final-read)]
		if _, err := file.ReadAt(piece, read); err != nil {
			return false, err
		}
		if err := send(f.name, f.size, piece); err != nil {
			return false, err
		}
		read += int64(len(piece))
	}
	return true, nil
}
