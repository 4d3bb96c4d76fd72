package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/datashard/inmemory"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/report/display"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/offline"
	"parley/predict/scoring"
)

// pipeCommand is the process that keeps the models of the Python package loaded. Its protocol is private to
// python/parley/_predictor.py, which is installed with this binary. Requests and responses are lines of JSON on the
// standard streams. Their arrays are in a file that both processes have open. Those of a request are used where they
// are, and those of the response then replace them, one after the other.
func pipeCommand() *cobra.Command {
	c := &cobra.Command{Use: "pipe DESCRIPTOR", Short: "Answer prediction requests of the Python package", Hidden: true,
		Args: cobra.ExactArgs(1)}
	c.RunE = func(_ *cobra.Command, args []string) error {
		signal.Reset() // there is nothing to shut down
		descriptor, err := strconv.Atoi(args[0])
		if err != nil {
			return err
		}
		p := &pipe{in: bufio.NewReader(os.Stdin), out: json.NewEncoder(os.Stdout),
			arrays: os.NewFile(uintptr(descriptor), "the shared arrays"), models: map[int]*pipeModel{}}
		if err := p.serve(); !errors.Is(err, io.EOF) {
			return err
		}
		return nil
	}
	return c
}

// pipeRequest comes with the arrays of all its Parts. A large input takes several requests.
type pipeRequest struct {
	scoring.Options
	Parts    []pipePart
	FileSize int           // of the file with the arrays, which never shrinks
	Rows     int64         // of the whole input
	Notes    offline.Notes // those of the last response for this input
	Model    int           // the client's number for the model
	Load     string        // the model's directory, in the first request for it
	Release  []int         // models that are no longer needed
	Features bool          // return the features instead of predictions
}

// pipePart describes some rows of a request.
type pipePart struct {
	// Form is "table" for an Arrow stream, "rows" or "columns" for the float32 values of a matrix in that order, and
	// "sparse" for the offsets, columns and values of a batch.CSR.
	Form   string
	Rows   int
	Arrays [][2]int // where each begins and ends in the file
}

// pipeResponse comes with the matrix of scoring.NumberScorer for each part, or with the offsets, the columns and the
// values of its features. A request that fails gets null without a reason: the client can run the ordinary command
// to get the error message.
type pipeResponse struct {
	Bytes    []int         // the size of each array
	Notes    offline.Notes // of the input so far, like the warnings
	Warnings []string
}

// pipe is the state of the process.
type pipe struct {
	in     *bufio.Reader
	out    *json.Encoder
	arrays *os.File
	mapped []byte             // of arrays
	models map[int]*pipeModel // by their numbers
	slots  []pipeSlot         // one for each part of a request
}

type pipeModel struct {
	*predict.Model
	workers sync.Pool // of *pipeWorker
}

// pipeWorker is the reusable memory for scoring. Parts share it, so that it stays in the processor's cache.
type pipeWorker struct {
	reader inmemory.Reader
	scorer scoring.NumberScorer
}

// pipeSlot has the arrays and the results of a part of a request.
type pipeSlot struct {
	input    [][]byte
	numbers  []float64
	features batch.CSR
	notes    offline.Notes
}

// output returns the arrays of the response.
func (s *pipeSlot) output(r *pipeRequest) [][]byte {
	if f := &s.features; r.Features {
		return [][]byte{buffer.View[byte](f.Offsets), buffer.View[byte](f.Columns), buffer.View[byte](f.Values)}
	}
	return [][]byte{buffer.View[byte](s.numbers)}
}

// serve answers requests until the input ends, or a model cannot be loaded.
func (p *pipe) serve() error {
	defer func() {
		for _, m := range p.models {
			m.Close()
		}
	}()
	for {
		r, err := p.read()
		if err != nil {
			return err
		}
		m, err := p.model(r)
		if err != nil {
			return err
		}
		if err := p.write(r, m.answer(r, p.slots)); err != nil {
			return err
		}
	}
}

// read returns the next request, whose arrays are then in the slots.
func (p *pipe) read() (*pipeRequest, error) {
	line, err := p.in.ReadBytes('\n')
	if err != nil {
		return nil, err
	}
	r := new(pipeRequest)
	if err := json.Unmarshal(line, r); err != nil {
		return nil, err
	}
	if err := p.remap(r.FileSize); err != nil {
		return nil, err
	}
	p.slots = buffer.Resize(p.slots, len(r.Parts))
	for i, part := range r.Parts {
		p.slots[i].input = buffer.Map(part.Arrays, func(at [2]int) []byte { return p.mapped[at[0]:at[1]:at[1]] })
	}
	return r, nil
}

// remap maps the file of the arrays anew if it has grown.
func (p *pipe) remap(size int) (err error) {
	if size <= len(p.mapped) {
		return nil
	}
	if p.mapped != nil {
		_ = syscall.Munmap(p.mapped) // it cannot fail for a valid mapping
	}
	p.mapped, err = syscall.Mmap(int(p.arrays.Fd()), 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	return err
}

// model returns the model of a request, and releases those that the client no longer has.
func (p *pipe) model(r *pipeRequest) (*pipeModel, error) {
	for _, number := range r.Release {
		if m := p.models[number]; m != nil {
			m.Close()
		}
		delete(p.models, number)
	}
	if p.models[r.Model] == nil {
		m, err := predict.Open(r.Load)
		if err != nil {
			return nil, err
		}
		newWorker := func() any { return &pipeWorker{reader: inmemory.Reader{Transform: m.Transform()}} }
		p.models[r.Model] = &pipeModel{m, sync.Pool{New: newWorker}}
	}
	return p.models[r.Model], nil
}

// write sends a response, and the output of the slots unless that is nil.
func (p *pipe) write(r *pipeRequest, response *pipeResponse) error {
	arrays := io.NewOffsetWriter(p.arrays, 0)
	for i := 0; response != nil && i < len(p.slots); i++ {
		for _, array := range p.slots[i].output(r) {
			if _, err := arrays.Write(array); err != nil {
				return err
			}
		}
	}
	return p.out.Encode(response)
}

// answer scores the parts in parallel.
func (m *pipeModel) answer(r *pipeRequest, slots []pipeSlot) *pipeResponse {
	if m.Output == predict.Named { // only the ordinary command has the consent to run a model's code
		return nil
	}
	errs := make([]error, len(slots))
	parallel.Do(len(slots), math.MaxInt32, func(i int) { errs[i] = m.score(r, r.Parts[i], &slots[i]) })
	if errors.Join(errs...) != nil {
		return nil
	}
	response := &pipeResponse{Notes: r.Notes}
	for i := range slots {
		response.Notes.Add(slots[i].notes)
		for _, array := range slots[i].output(r) {
			response.Bytes = append(response.Bytes, len(array))
		}
	}
	response.Warnings = buffer.Map(scoring.BatchWarnings(m.Model, response.Notes, r.Rows, r.Options), display.Escape)
	return response
}

// score sets the results in the slot of a part.
func (m *pipeModel) score(r *pipeRequest, part pipePart, slot *pipeSlot) error {
	w := m.workers.Get().(*pipeWorker)
	defer m.workers.Put(w)
	slot.numbers = slot.numbers[:0]
	slot.features.Reset()
	slot.notes = offline.Notes{}
	return part.read(&w.reader, slot.input, func(features *batch.CSR) (err error) {
		if r.Features {
			slot.features.Add(features, func(int) bool { return true })
			return nil
		}
		b := &datashard.Batch{Features: *features}
		notes := offline.NotesOf(m.Stored, m.Transform(), b)
		slot.numbers, err = w.scorer.Append(slot.numbers, m.Model, b, &notes, r.Options)
		slot.notes.Add(notes)
		return err
	})
}

// read visits the features of the part, which has these arrays.
func (p pipePart) read(reader *inmemory.Reader, arrays [][]byte, visit inmemory.Visitor) error {
	switch {
	case p.Form == "table" && len(arrays) == 1:
		return reader.ReadTable(arrays[0], p.Rows, visit)
	case (p.Form == "rows" || p.Form == "columns") && len(arrays) == 1:
		return reader.ReadDense(buffer.View[float32](arrays[0]), p.Rows, p.Form == "columns", visit)
	case p.Form == "sparse" && len(arrays) == 3:
		offsets, columns := buffer.View[uint32](arrays[0]), buffer.View[uint32](arrays[1])
		return reader.ReadSparse(offsets, columns, buffer.View[float32](arrays[2]), visit)
	}
	return fmt.Errorf("a part of the form %q with %d arrays", p.Form, len(arrays))
}
