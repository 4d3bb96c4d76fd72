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
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"parley/internal/panics"
	"parley/internal/param"
)

// Verify opens a model as Open does and checks all of it: the SHA-256 of every
// file, the tensors of the parameter file, the hash of the job. The error names
// every fault, a line each, and is param.Corrupt when there is one.
func Verify(path string) (*Model, error) {
	m, err := Open(path)
	if err != nil {
		return nil, err
	}
	faults := []error{m.verifyJob(), m.verifyFiles(slices.Sorted(maps.Keys(m.Files)))}
	params, err := m.Params()
	if err == nil {
		err = params.Close()
	}
	if _, missing := os.Stat(filepath.Join(m.dir, ParamsFile)); missing == nil && (m.Sparse == nil || faults[1] == nil) { // else verifyFiles said so
		faults = append(faults, err)
	}
	if err := errors.Join(faults...); err != nil {
		return nil, param.Errorf(param.Corrupt, "%w", err)
	}
	return m, nil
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
	group := panics.NewGroup()
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i, name := range names {
		group.Go(func() error {
			faults[i] = verifyFile(filepath.Join(m.dir, name), m.Files[name])
			return nil
		})
	}
	group.Wait()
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
