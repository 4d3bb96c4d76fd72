package predict

import (
	"context"
	"fmt"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/usermodel"
)

// ForMethod returns a Scorer whose Outputs are those of a method of a PyTorch module. Its rows need only that method's
// columns: see offline.Input.Method. It shares the processes of s, and may start one. It returns s if name is empty.
func (s *Scorer) ForMethod(ctx context.Context, name string) (*Scorer, error) {
	if name == "" {
		return s, nil
	}
	if s.program == nil {
		return nil, param.Errorf(param.Invalid, "--method is only for a PyTorch module, and %s is a %s model: "+
			"omit the flag", s.Stored.Dir(), s.Stored.Kind)
	}
	if err := s.CheckExec(); err != nil {
		return nil, err
	}
	method, err := s.program.Method(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("--method: %w", err)
	}
	return s.withMethod(method), nil
}

func (s *Scorer) withMethod(m *usermodel.Method) *Scorer {
	view := *s
	view.Method = m
	view.Outputs = m.Outputs
	view.quotedOutputs = quoteAll(buffer.Map(m.Outputs, func(o usermodel.Output) string { return o.Name }))
	view.targets = nil
	return &view
}
