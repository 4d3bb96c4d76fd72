package checkpoint

// This file has the fitted data of a job: what its coordinator has derived from the rows before training. That is the
// same for all checkpoints of a fit, so the first one writes it, and the later ones refer to its files. A checkpoint
// whose fitted data is lost is still of use, since the job can fit its rows again.

import (
	"context"
	"encoding/json"
	"iter"

	"parley/internal/param"
)

// firstFitted is the number that the first file of fitted data has in place of a range. No range has such a number.
const firstFitted = 90000

// WriteFitted writes file number i of the fitted data into the directory of a checkpoint.
func WriteFitted(ctx context.Context, s Store, dir string, i int, data []byte) (BasePart, error) {
	part, err := WritePart(ctx, s, dir, param.RangeID(firstFitted+i), nil, []Section{{Name: "fitted", Data: data}})
	return BasePart{dir, part}, err
}

// ReadFitted returns file number i of the fitted data of the checkpoint dir. The errors are those of [ReadPart].
func ReadFitted(ctx context.Context, s Store, dir string, i int) ([]byte, error) {
	m, err := readManifest(ctx, s, dir)
	if err != nil {
		return nil, err
	}
	if i < 0 || i >= len(m.Fitted) {
		return nil, param.Errorf(param.Corrupt, "%s: lacks file %d of the fitted data", displayName(s, dir), i)
	}
	p := m.Fitted[i]
	sections, err := ReadPart(ctx, s, p.Dir, p.Part, new(json.RawMessage))
	if err != nil {
		return nil, err
	}
	if len(sections) != 1 {
		return nil, param.Errorf(param.Corrupt, "%s: is no fitted data", displayName(s, p.name()))
	}
	return sections[0].Data, nil
}

// name returns that of the part's file in a store.
func (p BasePart) name() string { return p.Dir + "/" + p.File }

// allFiles is files, followed by those of the fitted data.
func (m *Manifest) allFiles(dir string) iter.Seq2[string, Part] {
	return func(yield func(string, Part) bool) {
		for name, p := range m.files(dir) {
			if !yield(name, p) {
				return
			}
		}
		for _, p := range m.Fitted {
			if !yield(p.name(), p.Part) {
				return
			}
		}
	}
}
