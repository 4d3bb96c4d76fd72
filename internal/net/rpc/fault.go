package rpc

import (
	"errors"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// Fault packs an error into a message; nil gives nil.
func Fault(err error) *parleyv1.Fault {
	if err == nil {
		return nil
	}
	return &parleyv1.Fault{Kind: int32(param.KindOf(err)), Message: err.Error(), System: param.IsSystemFault(err)}
}

// FromFault is the inverse of Fault.
func FromFault(f *parleyv1.Fault) error {
	if f == nil {
		return nil
	}
	return &param.Error{Kind: param.ErrorKind(f.GetKind()), Err: errors.New(f.GetMessage()), System: f.GetSystem()}
}
