package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"math"
	"os"
	"os/signal"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/datashard/inmemory"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/report/display"
	"parley/predict"
	"parley/predict/offline"
	"parley/predict/scoring"
)

// pipeCommand is the process that keeps the models of the Python package loaded. Its protocol is private to
// python/parley/_predictor.py, which is installed with this binary.
func pipeCommand() *cobra.Command {
	c := &cobra.Command{Use: "pipe", Short: "Answer prediction requests of the Python package", Hidden: true}
	c.RunE = func(*cobra.Command, []string) error {
		signal.Reset() // there is nothing to shut down
		if err := make(pipeModels).serve(bufio.NewReader(os.Stdin), json.NewEncoder(os.Stdout)); !errors.Is(err, io.EOF) {
			return err
		}
		return nil
	}
	return c
}

// pipeRequest is a line of JSON. An Arrow stream for each of Parts follows it. A large input takes several requests.
type pipeRequest struct {
	scoring.Options
	Parts    []struct{ Bytes, Rows int }
	Rows     int64         // of the whole input
	Notes    offline.Notes // those of the last response for this input
	Model    int           // the client's number for the model
	Load     string        // the model's directory, in the first request for it
	Release  []int         // models that are no longer needed
	Features bool          // return the features instead of predictions
}

// pipeResponse is a line of JSON. A request that fails gets null without a reason: the client can run the ordinary
// command to get the error message.
type pipeResponse struct {
	Parts    []pipePart
	Notes    offline.Notes // of the input so far, like the warnings
	Warnings []string
}

// pipePart is the result for one stream.
type pipePart struct {
	Lines    string   // as parley predict prints them
	Features [][]byte // the memory of the values, columns and offsets of a batch.CSR
	notes    offline.Notes
}

type pipeModel struct {
	*predict.Model
	readers []inmemory.Reader // one for each part of a request
}

// pipeModels are the loaded models by their numbers.
type pipeModels map[int]*pipeModel

// serve answers requests until the input ends, or a model cannot be loaded.
func (models pipeModels) serve(in *bufio.Reader, out *json.Encoder) error {
	defer func() {
		for _, m := range models {
			m.Close()
		}
	}()
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			return err
		}
		var r pipeRequest
		if err := json.Unmarshal(line, &r); err != nil {
			return err
		}
		streams := make([][]byte, len(r.Parts))
		for i, part := range r.Parts {
			streams[i] = make([]byte, part.Bytes)
			if _, err := io.ReadFull(in, streams[i]); err != nil {
				return err
			}
		}
		for _, number := range r.Release {
			if m := models[number]; m != nil {
				m.Close()
			}
			delete(models, number)
		}
		if models[r.Model] == nil {
			m, err := predict.Open(r.Load)
			if err != nil {
				return err
			}
			models[r.Model] = &pipeModel{Model: m}
		}
		if err := out.Encode(models[r.Model].answer(&r, streams)); err != nil {
			return err
		}
	}
}

// answer scores the streams in parallel.
func (m *pipeModel) answer(r *pipeRequest, streams [][]byte) *pipeResponse {
	if m.Output == predict.Named { // only the ordinary command has the consent to run a model's code
		return nil
	}
	m.readers = buffer.Resize(m.readers, len(streams))
	parts, errs := make([]pipePart, len(streams)), make([]error, len(streams))
	parallel.Do(len(parts), math.MaxInt32, func(i int) { parts[i], errs[i] = m.score(r, i, streams[i]) })
	if errors.Join(errs...) != nil {
		return nil
	}
	for _, part := range parts {
		r.Notes.Add(part.notes)
	}
	warnings := scoring.BatchWarnings(m.Model, r.Notes, r.Rows, r.Options)
	return &pipeResponse{parts, r.Notes, buffer.Map(warnings, display.Escape)}
}

func (m *pipeModel) score(r *pipeRequest, part int, stream []byte) (pipePart, error) {
	m.readers[part].Transform = m.Transform()
	features, err := m.readers[part].Read(stream, r.Parts[part].Rows)
	if err != nil {
		return pipePart{}, err
	}
	b := &datashard.Batch{Features: *features}
	if f := features; r.Features {
		arrays := [][]byte{buffer.View[byte](f.Values), buffer.View[byte](f.Columns), buffer.View[byte](f.Offsets)}
		return pipePart{Features: arrays}, nil
	}
	notes := offline.NotesOf(m.Stored, m.Transform(), b)
	lines, err := scoring.BatchLines(m.Model, b, &notes, r.Options)
	return pipePart{Lines: string(lines), notes: notes}, err
}
