package scoring

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/predict"
	"parley/predict/offline"
)

// Destination is where a task writes: an [Output], whose methods these are, or [ToSpool].
type Destination interface {
	begin(ctx context.Context, run string) error
	mark(ctx context.Context, run string, attempt int) error
	write(ctx context.Context, run string, attempt int, name string, write func(io.Writer) error) error
	readPart(ctx context.Context, run string, attempt int, name string) ([]byte, error)
	commitFile(ctx context.Context, run string, attempt int, write func(io.Writer) error) error
	commitParts(ctx context.Context, run string, attempt int, m *manifest) error
	clean(ctx context.Context) error
}

// task scores a dataset into a Destination. A unit writes one part of a directory, or one chunk of a file. Whoever runs a unit
// writes the same bytes under the same name, atomically, so that a unit may be repeated. The passes are: write all units;
// write them again if the guess was wrong; make them the output; remove what is left.
type task struct {
	*writer
	modelSHA256 string
	out         Destination
	units       [][]offline.Unit // the chunks of each
}

// taskState is the state of a pass.
type taskState struct {
	Guess   evidence
	Attempt int     // 1 after a wrong guess
	Result  *Result // once the output is complete
}

// unitResult describes the file that a unit has written, unless its rows contradict the guess.
type unitResult struct {
	Summary summary
	File    partInfo
}

// NewTask returns the task that scores a dataset into an output. Its result is a [Result].
func NewTask(ctx context.Context, d *offline.Dataset, model *predict.Scorer, o Options, out Destination) (offline.Task, error) {
	s, err := newWriter(ctx, d, model, o)
	if err != nil {
		return nil, err
	}
	t := &task{writer: s, modelSHA256: model.Stored.SHA256(), out: out}
	each := 1
	if o.Directory { // enough parts to keep a cluster busy, but of up to 8 million rows
		each = min(max(1, len(s.chunks)/64), 64)
	}
	t.units = slices.Collect(slices.Chunk(s.chunks, each))
	return t, nil
}

func (t *task) pass(state taskState, units int) (plan.Pass, error) {
	text, err := json.Marshal(state)
	return plan.Pass{Units: units, Doing: "scores the rows", State: text}, err
}

// Next implements offline.Task.
func (t *task) Next(ctx context.Context, last []byte, results [][]byte) (pass plan.Pass, err error) {
	var state taskState
	if last == nil {
		if state.Guess, err = t.guess(ctx); err == nil {
			err = t.out.begin(ctx, t.Options.Run)
		}
		if err != nil {
			return pass, err
		}
		return t.pass(state, len(t.units))
	}
	if err := json.Unmarshal(last, &state); err != nil {
		return pass, err
	}
	if state.Result == nil {
		return t.finish(ctx, state, results)
	}
	if pass.State, err = json.Marshal(state.Result); err == nil {
		pass.Done = true
		err = t.out.clean(ctx)
	}
	return pass, err
}

// finish commits the files of all units, or plans another attempt if the guessed schema was wrong.
func (t *task) finish(ctx context.Context, state taskState, results [][]byte) (pass plan.Pass, err error) {
	sum := summary{Seen: state.Guess}
	files := []partInfo{}
	for i, text := range results {
		var r unitResult
		if err := json.Unmarshal(text, &r); err != nil {
			return pass, err
		}
		if len(results) != len(t.units) || r.File.Rows != t.rowsOf(i) {
			return pass, param.Errorf(param.Invalid, "the trainers divide the rows differently: run the same version of Parley on all")
		}
		if err := t.merge(&sum, r.Summary); err != nil {
			return pass, err
		}
		r.File.Rows += r.Summary.Added
		files = append(files, r.File)
	}
	switch {
	case !t.sameColumns(state.Guess, sum.Seen):
		state = taskState{Guess: sum.Seen, Attempt: state.Attempt + 1}
		if err := t.out.mark(ctx, t.Options.Run, state.Attempt); err != nil {
			return pass, err
		}
		return t.pass(state, len(t.units))
	case t.Directory:
		err = t.out.commitParts(ctx, t.Options.Run, state.Attempt, t.manifest(sum, files))
	default:
		err = t.out.commitFile(ctx, t.Options.Run, state.Attempt, func(w io.Writer) error { return t.join(ctx, w, state, files) })
	}
	if err != nil {
		return pass, err
	}
	return t.pass(taskState{Result: t.result(sum)}, 0)
}

// join writes the file of the chunks that the units have written.
func (t *task) join(ctx context.Context, w io.Writer, state taskState, files []partInfo) error {
	_, err := t.writeFile(w, state.Guess, func(add func(*chunk) error) error {
		return offline.InOrder(ctx, len(files), func(ctx context.Context, i int) (*chunk, error) {
			data, err := t.out.readPart(ctx, t.Options.Run, state.Attempt, files[i].Name)
			if err == nil && fmt.Sprintf("%x", sha256.Sum256(data)) != files[i].SHA256 {
				err = param.Errorf(param.Corrupt, "the temporary file %s of the output has changed since it was written: run the command again", files[i].Name)
			}
			return &chunk{data: data}, err
		}, add)
	})
	return err
}

// Run implements offline.Task.
func (t *task) Run(ctx context.Context, text []byte, unit int) ([]byte, error) {
	var state taskState
	if err := json.Unmarshal(text, &state); err != nil || unit < 0 || unit >= len(t.units) {
		return nil, param.Errorf(param.Invalid, "unit %d of the task is malformed", unit)
	}
	r := unitResult{File: partInfo{Name: fmt.Sprintf("part-%0*d.%s%s", max(5, len(fmt.Sprint(len(t.units)-1))), unit, t.Format, t.Compression)}}
	r.File.Rows = t.rowsOf(unit)
	err := t.out.write(ctx, t.Options.Run, state.Attempt, r.File.Name, func(w io.Writer) (err error) {
		hash, size := sha256.New(), new(byteCounter)
		r.Summary, err = t.writeUnit(ctx, io.MultiWriter(w, hash, size), state.Guess, t.units[unit])
		r.File.Bytes, r.File.SHA256 = int64(*size), fmt.Sprintf("%x", hash.Sum(nil))
		return err
	})
	if err != nil && !errors.Is(err, errWrongGuess) {
		return nil, err
	}
	return json.Marshal(r)
}

func (t *task) rowsOf(unit int) (rows int64) {
	for _, u := range t.units[unit] {
		rows += u.Rows
	}
	return rows
}

func (t *task) writeUnit(ctx context.Context, w io.Writer, guess evidence, chunks []offline.Unit) (summary, error) {
	if !t.Directory {
		c, err := t.encode(ctx, guess, chunks[0])
		if err != nil {
			return summary{}, err
		}
		_, err = w.Write(c.data)
		return c.summary, err
	}
	return t.writeFile(w, guess, func(add func(*chunk) error) error {
		for _, u := range chunks {
			c, err := t.encode(ctx, guess, u)
			if err == nil {
				err = add(c)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

type byteCounter int64

func (n *byteCounter) Write(p []byte) (int, error) {
	*n += byteCounter(len(p))
	return len(p), nil
}

// manifest is the file _manifest.json of a directory.
type manifest struct {
	Format      string       `json:"format"`
	Rows        int64        `json:"rows"`
	BadRows     int64        `json:"bad_rows"`
	ModelSHA256 string       `json:"model_sha256"`
	Schema      []columnInfo `json:"schema"`
	Parts       []partInfo   `json:"parts"`
}

type columnInfo struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

type partInfo struct {
	Name   string `json:"name"`
	Rows   int64  `json:"rows"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

func (t *task) manifest(sum summary, parts []partInfo) *manifest {
	r := t.result(sum)
	m := &manifest{Format: t.Format, Rows: r.Rows, BadRows: r.BadRows, ModelSHA256: t.modelSHA256, Parts: parts}
	for _, f := range t.fields(sum.Seen) {
		m.Schema = append(m.Schema, columnInfo{f.Name, f.Exact.String()})
	}
	return m
}
