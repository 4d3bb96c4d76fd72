package export

import (
	"io"

	"parley/internal/artifact"
)

// safetensors writes the parameters as a dense model has them, and its centers if it has any.
func safetensors(w io.Writer, m *artifact.Model) error {
	if len(m.Centers) > 0 {
		return m.WriteWithCenters(w)
	}
	return m.WriteDense(w)
}
