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
	files   []*growingFile // in the order in which they are written
	listed  bool           // files has all that will be written
	ended   bool           // no file grows any more
	changed chan struct{}  // closed at the next change; nil while no reader waits
}

// growingFile is a file of a Growth.
type growingFile struct {
	growth     *Growth
	name, path string
	size       int64 // of the complete file
	// final has the parts that will not change any more, in the order in which they were written. Only the last one can
	// still get longer. It is guarded by growth.mu.
	final []extent
}

// extent is the bytes of a file from start up to end.
type extent struct{ start, end int64 }

// FilePiece is a part of a growing file. The pieces of a transposed matrix are not in the order of the file.
type FilePiece struct {
	Name string
	Size int64 // of the complete file
	Seek int64 // the distance from the end of the file's previous piece to the start of this one
	Data []byte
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

// await calls isReady under the lock, at once and after each change, until it returns true or the save has ended.
func (g *Growth) await(ctx context.Context, isReady func() bool) error {
	for {
		g.mu.Lock()
		over := isReady() || g.ended
		if g.changed == nil {
			g.changed = make(chan struct{})
		}
		changed := g.changed
		g.mu.Unlock()
		if over {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// add notes that a part of the file is final.
func (f *growingFile) add(part extent) {
	f.growth.change(func() {
		if last := len(f.final) - 1; last >= 0 && f.final[last].end == part.start {
			f.final[last].end = part.end
		} else {
			f.final = append(f.final, part)
		}
	})
}

// Follow passes the files to send as they grow, in pieces that fit into buffer. It leaves out those that held names, and
// passes none if all have fewer than leastBytes together.
//
// The files that SaveAhead writes last may have to wait for a long evaluation. Follow waits for them only if it has not
// passed any file yet, so that the reader has what has arrived if it gives up waiting.
func (g *Growth) Follow(ctx context.Context, leastBytes int64, held map[string]string, buffer []byte,
	send func(FilePiece) error) error {
	// Windows cannot rename a directory that has an open file, so a reader would make Save fail there.
	if runtime.GOOS == "windows" {
		return nil
	}
	hasSent := false
	for next := 0; ; next++ {
		var f *growingFile
		err := g.await(ctx, func() bool {
			if next < len(g.files) && g.bytesLocked() >= leastBytes {
				f = g.files[next]
			}
			return f != nil || g.listed || hasSent
		})
		if f == nil {
			return err
		}
		if held[f.name] != "" {
			continue
		}
		if complete, err := f.follow(ctx, buffer, send); !complete {
			return err
		}
		hasSent = true
	}
}

// bytesLocked returns the size that the listed files will have together.
func (g *Growth) bytesLocked() (total int64) {
	for _, f := range g.files {
		total += f.size
	}
	return total
}

// follow sends one file, and reports whether all of it was sent.
func (f *growingFile) follow(ctx context.Context, buffer []byte, send func(FilePiece) error) (complete bool, err error) {
	if err := f.growth.await(ctx, func() bool { return len(f.final) > 0 }); err != nil {
		return false, err
	}
	// If Save has ended, it has renamed or deleted the file's directory. An open file stays readable.
	file, err := os.Open(f.path)
	if err != nil {
		return false, nil
	}
	defer file.Close()
	part := 0      // the element of final from which the last piece was
	at := int64(0) // the end of that piece. The first extent is the header, which begins at 0.
	for left := f.size; left > 0; {
		var unsent extent
		err := f.growth.await(ctx, func() bool {
			if part < len(f.final) && at < f.final[part].end {
				unsent = extent{at, f.final[part].end}
			} else if part+1 < len(f.final) {
				part++
				unsent = f.final[part]
			}
			return unsent != extent{}
		})
		if unsent == (extent{}) {
			return false, err
		}
		data := buffer[:min(int64(len(buffer)), unsent.end-unsent.start)]
		if _, err := file.ReadAt(data, unsent.start); err != nil {
			return false, err
		}
		if err := send(FilePiece{Name: f.name, Size: f.size, Seek: unsent.start - at, Data: data}); err != nil {
			return false, err
		}
		at = unsent.start + int64(len(data))
		left -= int64(len(data))
	}
	return true, nil
}
