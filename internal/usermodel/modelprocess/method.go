package modelprocess

import (
	"context"

	"parley/internal/usermodel"
	"parley/internal/usermodel/message"
)

// Method returns the arguments of a method of a PyTorch module, but not its outputs. The error is a ModelError if the
// module has no such method.
func (p *Process) Method(ctx context.Context, name string) (*usermodel.Method, error) {
	method := &usermodel.Method{Name: name}
	request := message.Header{Type: message.Method, Method: name}
	err := p.exchange(ctx, request, message.Body{}, func(h *message.Header) error {
		method.Arguments = h.Arguments
		return (&reply{arrays: h.Arrays}).end()
	})
	return method, err
}
