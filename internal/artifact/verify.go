package artifact

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"

	"parley/internal/linalg/parallel"
	"parley/internal/param"
)

// Verify opens a model as Open does and checks all of it: the SHA-256 of every
// file, the tensors of the parameter file, the hashes of the job and of model.json.
// The error names every fault, a line each, and is param.Corrupt when there is one.
func Verify(path string) (*Model, error) {
	return verify(path, func(*Model, string) bool { return false })
}

// VerifyPresent is Verify for a copy that may lack files which prediction does not read, such as BaselineFile. It passes
// their paths to missing. Reading such a file fails later.
func VerifyPresent(path string, missing func(path string)) (*Model, error) {
	return verify(path, func(m *Model, name string) bool {
		file := filepath.Join(m.dir, name)
		_, err := os.Stat(file)
		absent := errors.Is(err, fs.ErrNotExist) && name != TransformFile && name != CodeFile && !slices.Contains(m.parameterNames(), name)
		if absent {
			missing(file)
		}
		return absent
	})
}

// verify checks a model except for the files that skip selects.
func verify(path string, skip func(m *Model, name string) bool) (*Model, error) {
	const tries = 3
	m, err := Open(path)
	for try := 1; err == nil; try++ {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(m.Files)), func(name string) bool { return skip(m, name) })
		fault := m.verify(names)
		if fault == nil {
			return m, nil
		}
		// A stream, or a job with --force, may have replaced the model meanwhile. That is no damage.
		before := m.Files
		if m, err = Open(path); err != nil || try == tries || maps.Equal(before, m.Files) {
			return nil, param.Errorf(param.Corrupt, "%w", fault)
		}
	}
	return nil, err
}

func (m *Model) verify(names []string) error {
	faults := []error{m.verifyJob(), m.verifyFiles(names), m.changed}
	params, err := m.Params()
	if err == nil {
		err = params.Close()
	}
	// Skip this error if verifyFiles has already reported its cause: a missing parameter file or a damaged part.
	if _, missing := os.Stat(filepath.Join(m.dir, ParamsFile)); missing == nil && (m.Sparse == nil || faults[1] == nil) {
		faults = append(faults, err)
	}
	return errors.Join(faults...)
}

// fieldsSHA256 computes the hash of the fields of model.json that no other hash covers, such as the labels and the
// threshold. It also returns the hash stored in the file, which models of earlier releases lack. It works on the JSON
// text, so that it also covers the fields of later releases.
func fieldsSHA256(text []byte) (got, stored string) {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(text, &fields)                    // the callers have parsed or written the text
	_ = json.Unmarshal(fields["fields_sha256"], &stored) // it stays empty without the field
	for _, name := range []string{"fields_sha256", "job", "files"} {
		delete(fields, name)
	}
	compact, _ := json.Marshal(fields) // Marshal sorts the keys
	return hexSHA256(compact), stored
}

func (m *Model) verifyJob() error {
	job, err := json.Marshal(m.Job)
	if err == nil && hexSHA256(job) != m.JobSHA256 {
		err = fmt.Errorf("the job has the SHA-256 %s, job_sha256 says %s", hexSHA256(job), m.JobSHA256)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", filepath.Join(m.dir, ModelFile), err)
	}
	return nil
}

// verifyFiles compares the SHA-256 of some files of the model, several at a time.
func (m *Model) verifyFiles(names []string) error {
	faults := make([]error, len(names))
	parallel.Do(len(names), math.MaxInt32, func(i int) {
		faults[i] = verifyFile(filepath.Join(m.dir, names[i]), m.Files[names[i]])
	})
	return errors.Join(faults...)
}

// parameterNames returns the names of the files that have parameters.
func (m *Model) parameterNames() []string {
	names := []string{ParamsFile}
	for i := 0; m.Sparse != nil && i < m.Sparse.Parts; i++ {
		names = append(names, PartFile(i))
	}
	return names
}

// verifyFile compares the SHA-256 of a file.
func verifyFile(path, want string) error {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is missing", path)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, file); err != nil {
		return err
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != want {
		return fmt.Errorf("%s was changed: its SHA-256 is %s, %s says %s", path, got, ModelFile, want)
	}
	return nil
}
