package agent

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"parley/internal/net/protocol"
	"parley/internal/process/clock"
	"parley/internal/process/panics"
	"parley/internal/rows/dictionary"
)

// partRelay fetches the parts of a job's dictionaries, and passes them on to other trainers. The coordinator has all parts,
// but its link would be the bottleneck if every trainer asked it. So each part has one trainer as its relay, which fetches
// it from the coordinator for all. If a relay fails, the others ask the coordinator themselves.
//
// A trainer keeps only the parts that it has from the coordinator. It needs the others just once, to merge its lists.
//
// It is safe for concurrent use.
type partRelay struct {
	self string // this trainer's address
	// ask returns a piece of a part from a trainer, or from the coordinator if the address is empty.
	ask func(ctx context.Context, address string, name dictionary.PartName, from uint64) ([]byte, error)
	// start runs a task that may outlast the request that has caused it, but not the job.
	start func(task func(context.Context))

	held      sync.Map // of *dictionary.Part from the coordinator, by its name
	downloads sync.Map // of *peerTask, by the name of a part that is being fetched from the coordinator
}

// relayLanes is how many parts a trainer asks for at once, since a relay may still be waiting for its part.
const relayLanes = 4

// fetch returns the parts with some names. The trainers share the work if all have the same list of trainers.
func (r *partRelay) fetch(ctx context.Context, names []dictionary.PartName, trainers []string) ([]*dictionary.Part, error) {
	trainers = slices.Compact(slices.Sorted(slices.Values(append(slices.Clip(trainers), r.self))))
	own := slices.Index(trainers, r.self)
	var failed sync.Map // its keys are the relays that are not asked again
	failed.Store(r.self, true)
	parts := make([]*dictionary.Part, len(names))
	group, ctx := panics.WithContext(ctx)
	group.SetLimit(relayLanes)
	for n := range names {
		i := (own + n) % len(names) // each trainer begins with another relay
		group.Go(func() (err error) {
			name, relay := names[i], trainers[i%len(trainers)]
			if _, skip := failed.Load(relay); !skip && r.find(name) == nil {
				parts[i], _ = r.read(ctx, relay, name) // after an error the coordinator is asked
				if parts[i] == nil {
					failed.Store(relay, true)
				}
			}
			for parts[i] == nil && err == nil {
				parts[i], err = r.await(ctx, name)
			}
			return err
		})
	}
	return parts, group.Wait()
}

func (r *partRelay) find(name dictionary.PartName) *dictionary.Part {
	found, _ := r.held.Load(name)
	part, _ := found.(*dictionary.Part)
	return part
}

// await returns a part that this trainer has, or gets from the coordinator within decodingWait. Otherwise it returns nil,
// and the download continues. It never asks a trainer, so two that take each other for the relay do not wait forever.
func (r *partRelay) await(ctx context.Context, name dictionary.PartName) (*dictionary.Part, error) {
	if part := r.find(name); part != nil {
		return part, nil
	}
	found, started := r.downloads.LoadOrStore(name, &peerTask{done: make(chan struct{})})
	task := found.(*peerTask)
	if !started {
		r.start(func(ctx context.Context) {
			defer close(task.done)
			defer r.downloads.Delete(name)
			var part *dictionary.Part
			part, task.err = r.read(ctx, "", name)
			if task.err == nil {
				r.held.Store(name, part)
			}
		})
	}
	_, err := task.wait(ctx)
	return r.find(name), err
}

// read fetches a part from a trainer or the coordinator, and checks it.
func (r *partRelay) read(ctx context.Context, address string, name dictionary.PartName) (*dictionary.Part, error) {
	return dictionary.ReadPart(name, &pieceReader{next: func(from uint64) ([]byte, error) {
		// The coordinator may be restarting, or a Raft group may be electing another.
		const pause = 200 * time.Millisecond
		for deadline := time.Now().Add(protocol.OrphanAge); ; {
			piece, err := r.ask(ctx, address, name, from)
			if err == nil || address != "" || time.Now().After(deadline) || !clock.Sleep(ctx, pause) {
				return piece, err
			}
		}
	}})
}

// pieceReader is an io.Reader over a function that returns some bytes from an offset on, and none at the end.
type pieceReader struct {
	next func(from uint64) ([]byte, error)
	at   uint64
}

func (p *pieceReader) Read(dst []byte) (int, error) {
	piece, err := p.next(p.at)
	if err == nil && len(piece) == 0 {
		err = io.EOF
	}
	n := copy(dst, piece)
	p.at += uint64(n)
	return n, err
}
