package artifact

import (
	"maps"
	"runtime"
	"slices"

	"parley/internal/job/kind"
	"parley/internal/storage/scratch"
)

// Prepared has those files of a model that are known before it is trained, with their hashes. With millions of columns
// they take seconds to make, which can then overlap with the training. A Prepared is immutable.
type Prepared struct {
	files      map[string][]byte
	hashes     map[string]string
	vocabulary *scratch.Region
	owner      any
}

// Prepare adds the vocabulary that Save would derive from the transform to some further files, and hashes them all.
// They must stay valid while owner is reachable.
func Prepare(files map[string][]byte, k *kind.Kind, columns int64, owner any) (*Prepared, error) {
	p := &Prepared{files: maps.Clone(files), hashes: map[string]string{}, owner: owner}
	if files[VocabularyFile] == nil && k.HasFeatures() {
		t, err := namingTransform(files[TransformFile], columns)
		if err != nil {
			return nil, err
		}
		if t != nil {
			var line []byte
			size := 0
			t.Layout().EachName(func(name []byte) {
				line = AppendName(line[:0], name)
				size += len(line)
			})
			p.files[VocabularyFile], p.vocabulary = scratch.Make(size, func(text []byte) {
				t.Layout().EachName(func(name []byte) {
					line = AppendName(line[:0], name)
					text = text[copy(text, line):]
				})
			})
		}
	}
	for name, text := range p.files {
		p.hashes[name] = hexSHA256(text)
	}
	return p, nil
}

// For returns the files for saving a model, which then need not hash them again. The caller may change the map, but not
// the contents, which are valid while m is reachable.
func (p *Prepared) For(m *Model) map[string][]byte {
	m.prepared = p
	return maps.Clone(p.files)
}

// Files yields the names and contents of the files, in the order of the names. A content is valid until the next one,
// and must not be changed. p may be nil.
func (p *Prepared) Files(yield func(name string, text []byte) bool) {
	if p == nil {
		return
	}
	defer runtime.KeepAlive(p) // the contents may be mapped files
	for _, name := range slices.Sorted(maps.Keys(p.files)) {
		if !yield(name, p.files[name]) {
			return
		}
	}
}

// hashOf returns the SHA-256 of a further file, which may have been added or replaced since For. p may be nil.
func (p *Prepared) hashOf(name string, text []byte) string {
	if p != nil && len(text) > 0 && len(p.files[name]) == len(text) && &p.files[name][0] == &text[0] {
		return p.hashes[name]
	}
	return hexSHA256(text)
}
