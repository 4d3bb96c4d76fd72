package artifact

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/internal/storage/dirswap"
	"parley/internal/storage/diskspace"
)

// Save writes a model to output/model atomically, and returns it with its hashes set. fill writes the values of
// m.Tensors in order, and files are further files by name. An existing model is rejected with param.Invalid, or
// replaced with force. After an error the output directory is unchanged.
//
// If files has a transform that names all columns, it needs no VocabularyFile: Save writes that one name at a time.
func Save(output string, m *Model, files map[string][]byte, fill func(*Writer) error, force bool, further ...TensorStream) (*Model, error) {
	streams := append([]TensorStream{{ParamsFile, m.Tensors, fill}}, further...)
	return save(output, m, files, force, nil, denseFiles(true, streams...))
}

// TensorStream is a safetensors file of a model that is written while its values arrive.
type TensorStream struct {
	Name    string
	Tensors []Tensor
	Fill    func(*Writer) error
}

// Completion is the part of a model that SaveAhead gets last.
type Completion struct {
	Model   *Model            // the final description, with the same tensors as the first
	Files   map[string][]byte // further files by name
	Further []TensorStream
}

// SaveAhead is Save for a model that is not complete yet. When the given files and the parameters are on the disk, it
// calls final for the rest.
func SaveAhead(output string, m *Model, files map[string][]byte, fill func(*Writer) error, force bool,
	final func() (Completion, error)) (*Model, error) {
	return save(output, m, files, force, final, denseFiles(false, TensorStream{ParamsFile, m.Tensors, fill}))
}

// denseFiles writes the files of a dense model. last is as for writeStreams.
func denseFiles(last bool, streams ...TensorStream) parameterFiles {
	return func(saved *Model, dir string) error {
		saved.Sparse, saved.Files = nil, map[string]string{}
		return saved.writeStreams(dir, last, streams)
	}
}

// writeStreams writes some files one after the other, and adds their hashes to Files. last says that no others follow.
func (m *Model) writeStreams(dir string, last bool, streams []TensorStream) (err error) {
	var files []*growingFile
	for _, s := range streams {
		path := filepath.Join(dir, s.Name)
		files = append(files, &growingFile{growth: m.growth, name: s.Name, path: path, size: fileBytes(s.Tensors)})
	}
	m.growth.change(func() {
		m.growth.files = append(m.growth.files, files...)
		m.growth.listed = last
	})
	for i, s := range streams {
		if m.Files[s.Name], err = writeParams(files[i].path, s.Tensors, s.Fill, files[i].add); err != nil {
			return err
		}
	}
	return nil
}

// parameterFiles writes the parameters of a model to a directory, and sets its Files to their hashes.
type parameterFiles func(saved *Model, dir string) error

func save(output string, m *Model, files map[string][]byte, force bool, final func() (Completion, error), fill parameterFiles) (*Model, error) {
	saved := *m
	saved.dir = filepath.Join(output, ModelDir)
	growth := cmp.Or(m.growth, new(Growth))
	saved.growth = growth
	defer func() {
		growth.change(func() { growth.ended = true })
		saved.growth = nil
		saved.prepared = nil // only now may the memory of the files be freed
	}()
	err := writeAtomically(output, force, func(dir string) error {
		err := saved.writeFiles(dir, files, fill)
		if err == nil && final != nil {
			err = saved.complete(dir, final)
		}
		if err != nil {
			return err
		}
		return saved.writeDescription(dir)
	})
	if err != nil {
		return nil, fmt.Errorf("save model: %w", err)
	}
	return &saved, nil
}

// writeAtomically calls write to fill a temporary directory, and renames that to output/model. After an error nothing
// has changed.
func writeAtomically(output string, force bool, write func(dir string) error) error {
	undo, err := makeOutput(output)
	if err != nil {
		return err
	}
	temp := filepath.Join(output, tempPrefix+rand.Text()+tempSuffix)
	err = os.Mkdir(temp, 0o755)
	if err == nil {
		err = write(temp)
	}
	if err == nil {
		err = install(temp, filepath.Join(output, ModelDir), force)
	}
	if err != nil {
		os.RemoveAll(temp)
		undo()
		return err
	}
	removeLeftovers(output)
	return nil
}

// Models that are being written are output/.model-XXXX.tmp.
const (
	tempPrefix = ".model-"
	tempSuffix = ".tmp"
)

// removeLeftovers removes the temporary directories that killed runs have left in output. It ignores errors, since they
// are no reason to fail a run whose model is in place.
func removeLeftovers(output string) {
	entries, _ := os.ReadDir(output)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), tempPrefix) && strings.HasSuffix(e.Name(), tempSuffix) {
			os.RemoveAll(filepath.Join(output, e.Name()))
		}
	}
}

// complete syncs the files in dir, and then writes those that final returns. It replaces all that m says, except about
// its files, by the final description.
func (m *Model) complete(dir string, final func() (Completion, error)) error {
	if err := syncAll(dir, slices.Collect(maps.Keys(m.Files))); err != nil {
		return err
	}
	rest, err := final()
	if err != nil {
		return err
	}
	written := *m
	*m = *rest.Model
	m.dir = written.dir
	m.Files = written.Files
	m.growth = written.growth
	for name, text := range rest.Files {
		if err := writeNew(filepath.Join(dir, name), text); err != nil {
			return err
		}
		m.Files[name] = hexSHA256(text)
	}
	return m.writeStreams(dir, true, rest.Further)
}

// writeDescription writes model.json to the directory dir, which has the other files, and syncs all of them.
func (m *Model) writeDescription(dir string) error {
	job, err := json.Marshal(m.Job)
	if err != nil {
		return param.Errorf(param.Invalid, "job: %w", err)
	}
	m.Format, m.Job, m.JobSHA256 = Format, job, hexSHA256(job)
	if err := m.validate(); err != nil {
		return param.Errorf(param.Invalid, "%w", err)
	}
	text, err := m.marshalWithHash()
	if err != nil {
		return err
	}
	if err := writeNew(filepath.Join(dir, ModelFile), text); err != nil {
		return err
	}
	return syncAll(dir, m.FileNames())
}

// marshalWithHash returns the text of model.json.
func (m *Model) marshalWithHash() ([]byte, error) {
	text, err := marshal(m)
	if err != nil {
		return nil, err
	}
	hash, _ := fieldsSHA256(text)
	return marshal(struct {
		Hash string `json:"fields_sha256"`
		*Model
	}{hash, m})
}

// writeFiles writes the parameters and the further files, and sets Files to their SHA-256. The further
// files are hashed meanwhile, which takes longer than writing them.
func (m *Model) writeFiles(dir string, files map[string][]byte, fill parameterFiles) error {
	names := slices.Collect(maps.Keys(files))
	hashes := make([]string, len(names))
	var hashing panics.WaitGroup
	defer hashing.Wait() // even after a panic, nothing may read the files once the caller has released them
	for i, name := range names {
		hashing.Go(func() { hashes[i] = m.prepared.hashOf(name, files[name]) })
	}
	var vocabularyHash string
	var vocabularyErr error
	if columns := m.Columns; files[VocabularyFile] == nil && kind.Of(m.Kind).HasFeatures() {
		hashing.Go(func() { vocabularyHash, vocabularyErr = writeVocabulary(dir, files[TransformFile], columns) })
	}
	err := fill(m, dir)
	for i := 0; i < len(names) && err == nil; i++ {
		err = writeNew(filepath.Join(dir, names[i]), files[names[i]])
	}
	hashing.Wait()
	err = cmp.Or(err, vocabularyErr)
	if vocabularyHash != "" {
		names, hashes = append(names, VocabularyFile), append(hashes, vocabularyHash)
	}
	for i := 0; i < len(names) && err == nil; i++ {
		m.Files[names[i]] = hashes[i]
	}
	return err
}

// writeParams writes the parameter file and returns its SHA-256. onFinal becomes that field of the Writer, and may be nil.
func writeParams(path string, tensors []Tensor, fill func(*Writer) error, onFinal func(extent)) (string, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return "", err
	}
	defer file.Close() // for the error paths; closing twice is harmless
	w, err := newWriter(&eagerFile{file: file}, tensors, onFinal)
	if err != nil {
		return "", err
	}
	w.file = file
	if err := fill(w); err != nil {
		return "", err
	}
	sum, err := w.Close()
	if err != nil {
		return "", err
	}
	return sum, file.Close()
}

// writeNew creates a file that must not exist yet.
func writeNew(path string, text []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Close())
}

// syncAll makes a directory and the named files in it durable. It syncs many at once, so that they
// share one commit of the file system's journal.
func syncAll(dir string, names []string) error {
	group := panics.NewGroup()
	group.SetLimit(32)
	for _, name := range names {
		group.Go(func() error {
			file, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY, 0)
			if err != nil {
				return err
			}
			return errors.Join(file.Sync(), file.Close())
		})
	}
	return errors.Join(diskspace.Sync(dir), group.Wait())
}

// install renames the directory temp to final. A finished model that is already there is replaced only with force.
func install(temp, final string, force bool) error {
	if err := checkDestination(final, force); err != nil {
		return err
	}
	return dirswap.Replace(temp, final, filepath.Join(filepath.Dir(temp), tempPrefix+rand.Text()+tempSuffix))
}

// marshal returns v as indented JSON that ends with a newline.
func marshal(v any) ([]byte, error) {
	text, err := json.MarshalIndent(v, "", "  ")
	return append(text, '\n'), err
}

func hexSHA256(p []byte) string {
	sum := sha256.Sum256(p)
	return hex.EncodeToString(sum[:])
}
