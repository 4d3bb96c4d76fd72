// Package artifact reads and writes a job's output directory: the model (parameters as safetensors,
// and model.json with the SHA-256 of every other file), the report and the event log.
// docs/formats/model.md describes the files.
//
// A node saves the model when a job is done; the predict and model commands read and verify it. A
// model is written under a temporary name and then renamed, so a directory with a model.json is
// complete. The package does not know how a model was trained.
//
// sparse.go has the models that store only their nonzero columns (docs/adr/0044-sparse-models.md), and mapped.go reads
// single columns from memory-mapped files. Package coordinator/report assembles the contents of the report.
//
// Values are not safe for concurrent use unless their comment says so.
package artifact

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/conformal"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/storage/scratch"
)

// Names within an output directory.
const (
	ModelDir   = "model"              // the model's directory, in the output directory
	ModelFile  = "model.json"         // in the model's directory
	ParamsFile = "params.safetensors" // in the model's directory
	ReportFile = "report.json"        // in the output directory
	EventsFile = "events.jsonl"       // in the output directory
	JobFile    = "job.json"           // in the output directory
	// TransformFile holds the feature transform of raw rows, and VocabularyFile the names of the columns, one per line.
	// Both are optional files in the model's directory.
	TransformFile  = "transform.json"
	VocabularyFile = "vocabulary.txt"
	BaselineFile   = "baseline.json"    // in the model's directory: histograms of the training data, for drift
	CodeFile       = "code.zip"         // in the model's directory: the files of a user's own model (package code)
	QuarantineFile = "quarantine.jsonl" // in the output directory: rows that were set aside
)

// Format is the version of model.json that Save writes, and the highest that Open reads.
const Format = 8

// ModelDescription is a model as the coordinator describes it to nodes, while its parameters are on the
// servers in standardized units.
type ModelDescription struct {
	*Model
	Scaling *scaling.Scaling `json:"scaling,omitempty"`
	// Linear says that the servers hold a linear model, which the kind's FromLinear hook converts to the model to save.
	Linear bool `json:"linear,omitempty"`
	// Sparsely is nil unless the model may be saved in the sparse format.
	Sparsely *plan.SparseSave `json:"sparsely,omitempty"`
	// Ranges are those of the plan, for a user's own model. Its tensors are read one by one.
	Ranges []plan.Range `json:"ranges,omitempty"`
	// CodeUpload is the upload of such a model's files, if they were uploaded.
	CodeUpload job.Upload `json:"code_upload,omitzero"`
	// MeasureOnly says that the model is only assembled for its figures, and not written.
	MeasureOnly bool `json:"measure_only,omitempty"`
}

// maxModelJSON bounds model.json before it is read.
const maxModelJSON = 16 << 20

// Model is the content of model.json, which describes the parameters and the job and data that produced them.
type Model struct {
	Format      int              `json:"format"`                 // set by Save
	Kind        string           `json:"kind"`                   // as in the job: logistic, linear, …
	Parley      string           `json:"parley"`                 // version that trained it
	Job         json.RawMessage  `json:"job"`                    // the job with its defaults filled in
	JobSHA256   string           `json:"job_sha256"`             // of Job as compact JSON; set by Save
	DataSHA256  string           `json:"data_sha256"`            // of the training data, plan.Manifest.SHA256
	PlanSHA256  string           `json:"plan_sha256"`            // plan.Plan.Hash
	Kernels     string           `json:"kernels"`                // avx2 or portable
	Columns     int64            `json:"columns"`                // dimension of a row
	ZeroBased   bool             `json:"zero_based"`             // column = feature id, not id − 1
	Labels      []float32        `json:"labels,omitempty"`       // the classes' labels, ascending; for two classes [negative, positive]
	LabelNames  []string         `json:"label_names,omitempty"`  // the name of each of Labels, if labels are not numbers
	LabelOffset float64          `json:"label_offset,omitempty"` // added to each prediction
	MultiClass  string           `json:"multi_class,omitempty"`  // ovr if each class of a softmax model was learned against the rest
	Clip        []float32        `json:"clip,omitempty"`         // the bounds of an fm model's predictions
	Centers     []scaling.Center `json:"centers,omitempty"`      // subtracted from their columns before predicting, ascending
	Threshold   *float64         `json:"threshold,omitempty"`    // of a binary classifier: see DecisionThreshold
	Tensors     []Tensor         `json:"tensors"`                // in the order of the parameter file
	Sparse      *Sparse          `json:"sparse,omitempty"`       // set by SaveSparse
	Metrics     Metrics          `json:"metrics"`                // the metrics at the end of training

	// Intervals is nil unless the model is a regression that was measured on held-out rows.
	Intervals *conformal.Calibration `json:"intervals,omitempty"`
	// LargestLabel is that of the training rows, for a loss with a logarithmic link. It is 0 if it is not known.
	LargestLabel float64 `json:"largest_label,omitempty"`

	// TrainedFiles has the plan.File.Fingerprint of files with training rows. Streams and releases up to 0.6.0 have none.
	TrainedFiles []string `json:"trained_files,omitempty"`
	// TrainedContents has the plan.File.Content of each of them, or is empty.
	TrainedContents []string `json:"trained_contents,omitempty"`
	// TableColumns is plan.Manifest.TableColumns of the training data.
	TableColumns []string `json:"table_columns,omitempty"`

	// EntryPoint is job.CustomOptions.EntryPoint of a user's own model, whose files are in CodeFile.
	EntryPoint []string `json:"entry_point,omitempty"`

	Files map[string]string `json:"files"` // SHA-256 by name of every other file; set by Save

	dir      string
	prepared *Prepared // of a model that is about to be saved; may be nil
	growth   *Growth   // lets Save be followed; may be nil
	changed  error     // for Verify: model.json does not match its own hash
}

// Dir returns the directory that the model was opened from or saved to.
func (m *Model) Dir() string { return m.dir }

// FileNames returns the names of the model's files. model.json is last, so that a copy that has it is complete.
func (m *Model) FileNames() []string { return append(slices.Sorted(maps.Keys(m.Files)), ModelFile) }

// Bytes returns the size of the model's files.
func (m *Model) Bytes() (n int64, err error) {
	for _, name := range m.FileNames() {
		info, err := os.Stat(filepath.Join(m.dir, name))
		if err != nil {
			return 0, err
		}
		n += info.Size()
	}
	return n, nil
}

// SHA256 returns the hash of the parameters, the model_sha256 of reports. It does not depend on whether they
// are stored densely. For a user's own model it also covers the code, without which the parameters mean nothing.
func (m *Model) SHA256() string {
	if code := m.Files[CodeFile]; code != "" {
		parts := append([]string{m.Files[ParamsFile], code}, m.EntryPoint...)
		return hexSHA256([]byte(strings.Join(parts, "\n")))
	}
	if m.Sparse != nil && m.Sparse.DenseSHA256 != "" {
		return m.Sparse.DenseSHA256
	}
	return m.Files[ParamsFile]
}

// Open reads the model.json of a finished model; path is the model's directory or
// an output directory (see Locate). It does not read the parameters (Params does)
// and does not compare hashes (Verify does). Where there is no model the error
// is param.Invalid, where it is damaged param.Corrupt.
func Open(path string) (*Model, error) {
	dir, text, err := readModelFile(path)
	if err != nil {
		return nil, err
	}
	name := filepath.Join(dir, ModelFile)
	m := &Model{dir: dir}
	if err := json.Unmarshal(text, m); err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: %w", name, err)
	}
	if m.Format > Format {
		return nil, param.Errorf(param.Invalid, "%s: format %d is newer than %d, the newest that this Parley reads: use Parley %s or later",
			name, m.Format, Format, m.Parley)
	}
	if err := m.validate(); err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: %w", name, err)
	}
	if got, stored := fieldsSHA256(text); stored != "" && got != stored {
		m.changed = fmt.Errorf("%s was changed: its fields have the SHA-256 %s, fields_sha256 says %.64s", name, got, stored)
	}
	return m, nil
}

// ErrNoModel is wrapped by the error that Open returns for a path without a model.
var ErrNoModel = errors.New("there is no finished model here")

// Locate returns the directory that has the model.json, given a model's directory or an output directory. An output
// with versions stands for the current one.
func Locate(path string) (string, error) {
	if found, err := hasModelFile(path); found || err != nil {
		return path, err
	}
	dirs := []string{filepath.Join(path, VersionsDir)}
	if filepath.Base(path) == VersionsDir {
		dirs = append(dirs, path)
	}
	for _, dir := range dirs {
		versions, err := ListVersions(dir)
		if err != nil {
			return "", err
		}
		if current := versions.Current(); current > 0 {
			return filepath.Join(dir, strconv.Itoa(current)), nil
		}
	}
	own := filepath.Join(path, ModelDir)
	if found, err := hasModelFile(own); found || err != nil {
		return own, err
	}
	return "", param.Errorf(param.Invalid, "%s: %w: neither %s nor %s is in it",
		path, ErrNoModel, ModelFile, filepath.Join(ModelDir, ModelFile))
}

// hasModelFile reports whether a directory has a model.json. Only a lack of permission is an error.
func hasModelFile(dir string) (bool, error) {
	_, err := os.Stat(filepath.Join(dir, ModelFile))
	if errors.Is(err, fs.ErrPermission) {
		return false, err
	}
	return err == nil, nil
}

// readModelFile returns the directory of a model, as Locate does, and the text of its model.json.
func readModelFile(path string) (dir string, text []byte, err error) {
	const tries = 3 // a publication may delete the version between the two steps
	for range tries {
		if dir, err = Locate(path); err != nil {
			return "", nil, err
		}
		text, err = readBounded(filepath.Join(dir, ModelFile), maxModelJSON)
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return dir, text, err
}

// readBounded returns the content of a file of at most limit bytes.
func readBounded(name string, limit int64) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var content bytes.Buffer
	if info, err := file.Stat(); err == nil { // growing the buffer would take twice the memory
		content.Grow(int(min(info.Size(), limit)) + bytes.MinRead)
	}
	_, err = content.ReadFrom(io.LimitReader(file, limit+1))
	text := content.Bytes()
	if err == nil && int64(len(text)) > limit {
		err = param.Errorf(param.Corrupt, "%s: larger than %d bytes", name, limit)
	}
	return text, err
}

// validate returns an error for the first invalid field of model.json, so that readers may trust sizes and file names.
func (m *Model) validate() error {
	if m.Kind == "" || m.Format < 1 || len(m.Job) == 0 {
		return errors.New("kind, format or job is missing")
	}
	if m.Columns < 0 {
		return fmt.Errorf("columns: %d is negative", m.Columns)
	}
	if err := validateTensors(m.Tensors); err != nil {
		return fmt.Errorf("tensors: %w", err)
	}
	for i, c := range m.Centers {
		if int64(c.Column) >= m.Columns || i > 0 && c.Column <= m.Centers[i-1].Column {
			return fmt.Errorf("centers: column %d is out of order or out of range", c.Column)
		}
	}
	if m.Threshold != nil && len(m.Labels) != 2 {
		return errors.New("threshold: the model does not have two classes")
	}
	if err := m.Intervals.Validate(); err != nil {
		return fmt.Errorf("intervals: %w", err)
	}
	for name := range m.Files {
		if name == ModelFile || name == "." || name == ".." || name == "" || !plainName(name) {
			return fmt.Errorf("files: %.64q is not a valid model file name", name)
		}
	}
	if m.Files[ParamsFile] == "" {
		return fmt.Errorf("files: %s is missing", ParamsFile)
	}
	if err := m.validateSparse(); err != nil {
		return fmt.Errorf("sparse: %w", err)
	}
	return m.checkKind()
}

// OneAgainstRest reports whether each class was learned against the rest.
func (m *Model) OneAgainstRest() bool { return m.MultiClass == "ovr" }

// MadeBy returns the job that made the model.
func (m *Model) MadeBy() (*job.Job, error) {
	var spec bytes.Buffer
	err := json.Compact(&spec, m.Job) // model.json is indented
	if err != nil {
		return nil, fmt.Errorf("%s: job: %w", m.dir, err)
	}
	j, err := job.Decode(spec.Bytes())
	if err != nil {
		return nil, fmt.Errorf("%s: job: %w", m.dir, err)
	}
	return j, nil
}

// Params opens the parameter file and checks that it has the tensors of
// model.json. A sparse model reads as if it were dense. The caller closes it.
func (m *Model) Params() (*TensorFile, error) {
	path := filepath.Join(m.dir, ParamsFile)
	if m.Sparse != nil {
		mapped, err := m.Map()
		if err != nil {
			return nil, err
		}
		entries := buffer.Map(m.Tensors, func(t Tensor) tensorEntry { return tensorEntry{Tensor: t} })
		return &TensorFile{path: path, entries: entries, sparse: mapped}, nil
	}
	f, err := OpenTensors(path)
	if err != nil {
		return nil, err
	}
	if err := f.expect(m.Tensors); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// WriteDense writes the parameters as a dense parameter file.
func (m *Model) WriteDense(w io.Writer) error {
	params, err := m.Params()
	if err != nil {
		return err
	}
	defer params.Close()
	_, err = w.Write(header(m.Tensors))
	for i := 0; i < len(m.Tensors) && err == nil; i++ {
		err = params.CopyData(w, m.Tensors[i])
	}
	return err
}

// Read returns the content of one of the model's auxiliary files, such as VocabularyFile, or nil if it has no such
// file.
func (m *Model) Read(name string) ([]byte, error) {
	if m.Files[name] == "" {
		return nil, nil
	}
	path := filepath.Join(m.dir, name)
	text, err := readBounded(path, maxFile)
	if errors.Is(err, fs.ErrNotExist) {
		err = param.Errorf(param.Corrupt, "%s is missing", path)
	}
	return text, err
}

// ReadLarge is Read for a file that may be too large for the heap. The text is valid while the Region is reachable. It is a
// copy, since a mapping of the file itself would crash the process if someone overwrote the model.
func (m *Model) ReadLarge(name string) ([]byte, *scratch.Region, error) {
	path := filepath.Join(m.dir, name)
	info, err := os.Stat(path)
	if m.Files[name] == "" || err != nil || !info.Mode().IsRegular() {
		text, err := m.Read(name)
		return text, nil, err
	}
	if info.Size() > maxLargeFile {
		return nil, nil, param.Errorf(param.Corrupt, "%s is larger than %d bytes", path, int64(maxLargeFile))
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, nil, err
	}
	defer file.Close()
	text, memory, err := scratch.Read(file, int(info.Size()))
	if err != nil {
		return nil, nil, fmt.Errorf("read %s: %w", path, err)
	}
	return text, memory, nil
}

// maxLargeFile is maxFile for ReadLarge. It allows 256 bytes for each of feature.MaxColumns categories.
const maxLargeFile = 64 << 30

// maxFile limits the size of a model's auxiliary files, in bytes.
const maxFile = 2 << 30

// labels describes the labels for messages.
func (m *Model) labels() string {
	if len(m.LabelNames) > 0 {
		return fmt.Sprintf("%q", m.LabelNames)
	}
	return fmt.Sprint(m.Labels)
}
