package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/net/protocol"
	"parley/internal/rows/dictionary"
)

// relayWorld simulates trainers that fetch the parts of dictionaries, on the virtual clock of synctest.
type relayWorld struct {
	began  time.Time
	parts  map[dictionary.PartName][]byte
	relays map[string]*partRelay
	down   map[string][2]time.Duration // from when until when a node does not answer; the coordinator is ""
	liar   string                      // the trainer that damages what it sends

	mu   sync.Mutex
	sent map[string]int
}

func (w *relayWorld) ask(ctx context.Context, address string, name dictionary.PartName, from uint64) ([]byte, error) {
	for {
		time.Sleep(time.Duration(name.SHA256[from%64]) * time.Millisecond)
		if now := time.Since(w.began); now >= w.down[address][0] && now < w.down[address][1] {
			return nil, errors.New("connection refused")
		}
		data := w.parts[name]
		if address != "" {
			part, err := w.relays[address].await(ctx, name)
			if err != nil {
				return nil, err
			} else if part == nil {
				continue
			}
			data = part.Bytes()
		}
		piece := bytes.Clone(data[from:min(int(from)+30, len(data))])
		if address == w.liar {
			piece[0]++
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.sent[address] += len(piece)
		return piece, nil
	}
}

const simulatedParts, simulatedPartBytes = 32, 100

// run has each trainer fetch all parts, given the trainers that it knows of. It returns their errors.
func (w *relayWorld) run(t *testing.T, known map[string][]string) (failed error) {
	w.parts, w.relays, w.sent = map[dictionary.PartName][]byte{}, map[string]*partRelay{}, map[string]int{}
	var names []dictionary.PartName
	for i := range simulatedParts {
		part := dictionary.NewPart(fmt.Appendf(nil, "%-*d", simulatedPartBytes, i))
		w.parts[part.PartName], names = part.Bytes(), append(names, part.PartName)
	}
	synctest.Test(t, func(t *testing.T) {
		var all sync.WaitGroup
		w.began = time.Now()
		for address := range known {
			start := func(task func(context.Context)) { all.Go(func() { task(t.Context()) }) }
			w.relays[address] = &partRelay{self: address, ask: w.ask, start: start}
		}
		for address, r := range w.relays {
			all.Go(func() {
				parts, err := r.fetch(t.Context(), names, known[address])
				for i := 0; err == nil && i < len(names); i++ {
					if !bytes.Equal(parts[i].Bytes(), w.parts[names[i]]) {
						t.Errorf("%s has a wrong part %d", address, i)
					}
				}
				w.mu.Lock()
				defer w.mu.Unlock()
				failed = errors.Join(failed, err)
			})
		}
		all.Wait()
		if took := time.Since(w.began); took > 3*protocol.OrphanAge {
			t.Errorf("it took %v", took)
		}
	})
	return failed
}

// acquainted returns n trainers, each of which knows of each other one if knows says so.
func acquainted(n int, knows func() bool) map[string][]string {
	known := map[string][]string{}
	for i := range n * n {
		if a, b := fmt.Sprint(i/n), fmt.Sprint(i%n); a == b || knows() {
			known[a] = append(known[a], b)
		}
	}
	return known
}

func TestNoNodeSendsThePartsMoreThanOnce(t *testing.T) {
	w := &relayWorld{liar: "nobody"}
	if err := w.run(t, acquainted(16, func() bool { return true })); err != nil {
		t.Fatal(err)
	}
	for address, size := range w.sent {
		if size > simulatedParts*simulatedPartBytes {
			t.Errorf("node %q has sent %d bytes", address, size)
		}
	}
	kept := 0
	for _, r := range w.relays {
		for range r.held.Range {
			kept++
		}
	}
	if kept != simulatedParts {
		t.Errorf("the trainers keep %d parts, want each of %d on its relay alone", kept, simulatedParts)
	}
}

// Relays die or damage parts, the coordinator restarts, and trainers disagree on who is a relay.
func TestPartsArriveThroughFaults(t *testing.T) {
	for seed := range uint64(100) {
		g := rand.New(rand.NewPCG(seed, 1))
		n, moment := 1+g.IntN(6), func() time.Duration { return time.Duration(g.Int64N(int64(2 * time.Second))) }
		w := &relayWorld{liar: fmt.Sprint(g.IntN(2 * n)), down: map[string][2]time.Duration{"": {moment(), 10 * moment()}}}
		for range g.IntN(n + 1) {
			w.down[fmt.Sprint(g.IntN(n))] = [2]time.Duration{moment(), time.Hour}
		}
		if err := w.run(t, acquainted(n, func() bool { return seed%2 == 0 || g.IntN(3) > 0 })); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestFetchingPartsEndsWithoutACoordinator(t *testing.T) {
	w := &relayWorld{liar: "nobody", down: map[string][2]time.Duration{"": {time.Second, time.Hour}}}
	if w.run(t, acquainted(3, func() bool { return true })) == nil {
		t.Error("all parts have arrived")
	}
}
