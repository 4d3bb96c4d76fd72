package upload

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/zeebo/xxh3"

	"parley/datashard"
	"parley/datashard/connector/stage"
	"parley/datashard/location"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/storage/permit"
	"parley/predict/offline"
	parleyv1 "parley/proto/parley/v1"
)

// input is a path that a job reads.
type input struct {
	key    string // the job key that names the path, which is also its key in job.Uploads.Inputs
	role   string // the role of the nodes that read it
	source datashard.Source
	model  bool
}

// inputsOf returns the inputs of a job that are local paths rather than URLs. For a scoring job, models are the opened
// models of j.Task.
func inputsOf(j *job.Job, models []*artifact.Model) (all []input, err error) {
	all = append(all, input{"model.init", server, datashard.Source{Path: j.Model.Init}, true})
	if current := j.Current(); current != nil {
		path := artifact.VersionPath(j.Output, current.Version)
		all = append(all, input{job.CurrentVersionKey, trainer, datashard.Source{Path: job.Location(path)}, true})
	}
	if use := j.StartingPoint.Use(); use != "" {
		role := server
		if use == job.InSearch {
			role = trainer
		}
		all = append(all, input{"model.start_from", role, datashard.Source{Path: j.Model.StartFrom}, true})
	}
	for i, from := range []*job.Source{&j.Data.Train, j.Data.Test} {
		if from == nil {
			continue
		}
		set, s := []string{"data.train.", "data.test."}[i], stage.DatasetSource(*from, &j.Data)
		if j.Task != nil {
			all = append(all, input{set + "model", trainer, datashard.Source{Path: j.Task.Models[i].Path}, true})
			_, s, err = offline.TaskInput(models[i], j.Task.Models[i], *from)
			if err != nil {
				return nil, err
			}
		}
		all = append(all, input{set + "path", trainer, s, false},
			input{set + "labels", trainer, datashard.Source{Path: s.Labels, Format: "text"}, false},
			input{set + "vocab", trainer, datashard.Source{Path: s.Vocab, Format: "text"}, false})
	}
	return slices.DeleteFunc(all, func(in input) bool { return !filepath.IsAbs(in.source.Path.Full()) }), nil
}

// list returns the files that the input has on this machine.
func (in input) list(ctx context.Context) (u job.Upload, files []string, err error) {
	if !in.model {
		return datashard.ListUpload(ctx, in.source)
	}
	m, err := artifact.Open(in.source.Path.Full())
	if err != nil {
		return u, nil, err
	}
	for _, name := range m.FileNames() {
		if file := filepath.Join(m.Dir(), name); hasFiles(file) { // some of a model's files are optional
			files = append(files, file)
		}
	}
	return job.Upload{Path: in.source.Path.Full()}, files, nil
}

// A fingerprint covers up to sampleFiles files of an input, and the first sampleBytes of each.
const sampleFiles, sampleBytes = 64, 4 << 10

// probe returns a request that asks each node whether it sees these very files. It names only an evenly spaced sample
// of them, which is enough to tell shared storage from a copy, and saves the nodes from listing the input.
func (in input) probe(files []string) *parleyv1.SurveyRequest {
	p := &parleyv1.InputProbe{Path: in.source.Path.Full(), Model: in.model}
	n := min(len(files), sampleFiles)
	for i := range n {
		p.Files = append(p.Files, []byte(files[i*(len(files)-1)/max(n-1, 1)]))
	}
	if n > 0 {
		p.Fingerprint, _ = fingerprint(p.Files, nil) // an unreadable file is reported later, when it is uploaded
	}
	return &parleyv1.SurveyRequest{Subject: &parleyv1.SurveyRequest_Input{Input: p}}
}

// fingerprint hashes the size, timestamps and first bytes of each file. Two machines get the same result only if they
// share the storage: see version.
func fingerprint(files [][]byte, policy *permit.Policy) (string, error) {
	hash := xxh3.New()
	for _, file := range files {
		info, err := os.Stat(string(file))
		if err != nil || !info.Mode().IsRegular() { // opening a pipe would block
			return "", fs.ErrNotExist
		}
		f, err := policy.Open(string(file))
		if err != nil {
			return "", err
		}
		fmt.Fprintln(hash, version(info))
		err = copyAll(hash, io.NewSectionReader(f, 0, sampleBytes))
		f.Close() // the error does not matter, since the file was only read
		if err != nil {
			return "", err
		}
	}
	return sum(hash), nil
}

// version returns a file's size, mtime and ctime. All machines that mount the file agree on them, but a copy differs,
// since no tool can preserve the ctime.
func version(info fs.FileInfo) [3]int64 {
	return [3]int64{info.Size(), info.ModTime().UnixNano(), location.StampOf(info).Changed}
}
