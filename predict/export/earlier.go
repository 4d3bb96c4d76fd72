package export

import (
	"bytes"
	"io"
	"regexp"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job/kind"
)

// sampleBytes is how much of a file is taken for its beginning.
const sampleBytes = 1 << 20

// beginnings matches the first bytes of the formats that these identify.
var beginnings = regexp.MustCompile(`(?s)^(?:` +
	`solver_type \w+\nnr_class \d+\n(label [^\n]*\n)?nr_feature \d+\nbias 1\nw\n` + // liblinear
	`|name,[^\n]*\nbias,` + // csv
	`|\x08.\x12\x06parley` + // onnx, with the name of its producer
	`|PK\x03\x04\x14\x00\x08\x00\x08\x00\x00\x00\x00\x00.{16}[\w.]+\.npy` + // npz: unlike NumPy's, its entries have no date
	`|SELECT (?:\* EXCLUDE \(|input\.\*,\n).*_parley)`) // sql

// Wrote reports whether a file has the form of an export in any format, of this model or of one like it. It goes by the
// content, since the exports of earlier releases have no mark.
func Wrote(file *io.SectionReader, m *artifact.Model) bool {
	head, _ := io.ReadAll(io.NewSectionReader(file, 0, sampleBytes)) // what cannot be read does not match
	if bytes.HasPrefix(head, []byte("tree\nversion=v4\n")) {
		// LightGBM itself writes the importances of the features between these two.
		text, _ := io.ReadAll(io.NewSectionReader(file, 0, file.Size()))
		return bytes.Contains(text, []byte("end of trees\n\nparameters:\n"))
	}
	// A safetensors file begins with the length of its JSON header, in 8 bytes.
	if len(head) > 8 && head[7] == 0 && head[8] == '{' {
		return slices.ContainsFunc(m.Layout().Tensors, func(t kind.Tensor) bool { return bytes.Contains(head, []byte(`"`+t.Name+`":{`)) })
	}
	return beginnings.Match(head)
}
