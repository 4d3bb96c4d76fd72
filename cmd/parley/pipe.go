package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/signal"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/internal/report/display"
	"parley/internal/rows/batch"
	"parley/predict"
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

// pipeRequest is a line of JSON. An Arrow stream of Bytes bytes and Rows rows follows it.
type pipeRequest struct {
	scoring.Options
	Bytes, Rows int
	Model       int    // the client's number for the model
	Load        string // the model's directory, in the first request for it
	Release     []int  // models that are no longer needed
	Features    bool   // return the features instead of predictions
}

// pipeResponse is a line of JSON. A request that fails gets null without a reason: the client can run the ordinary
// command to get the error message.
type pipeResponse struct {
	Lines    string // as parley predict prints them
	Warnings []string
	Features *batch.CSR
}

type pipeModel struct {
	scorer *predict.Scorer
	rows   datashard.MemoryReader
}

// pipeModels are the loaded models by their numbers.
type pipeModels map[int]*pipeModel

// serve answers requests until the input ends, or a model cannot be loaded.
func (models pipeModels) serve(in *bufio.Reader, out *json.Encoder) error {
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			return err
		}
		var r pipeRequest
		if err := json.Unmarshal(line, &r); err != nil {
			return err
		}
		stream, err := io.ReadAll(io.LimitReader(in, int64(r.Bytes)))
		if err != nil {
			return err
		}
		for _, number := range r.Release {
			delete(models, number)
		}
		if models[r.Model] == nil {
			m, err := predict.Open(r.Load)
			if err != nil {
				return err
			}
			models[r.Model] = &pipeModel{m.Scorer, datashard.MemoryReader{Transform: m.Transform()}}
		}
		if err := out.Encode(models[r.Model].answer(&r, stream)); err != nil {
			return err
		}
	}
}

func (m *pipeModel) answer(r *pipeRequest, stream []byte) *pipeResponse {
	b, err := m.rows.Read(stream, r.Rows)
	if err != nil {
		return nil
	}
	if r.Features {
		return &pipeResponse{Features: &b.Features}
	}
	lines, warnings, err := scoring.BatchLines(m.scorer, m.rows.Transform, b, r.Options)
	if err != nil {
		return nil
	}
	for i := range warnings {
		warnings[i] = display.Escape(warnings[i])
	}
	return &pipeResponse{Lines: string(lines), Warnings: warnings}
}
