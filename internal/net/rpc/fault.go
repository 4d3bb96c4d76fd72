package rpc

import (
	"encoding/json"
	"errors"

	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
)

// Fault packs an error into a message; nil gives nil.
func Fault(err error) *parleyv1.Fault {
	if err == nil {
		return nil
	}
	return &parleyv1.Fault{Kind: int32(param.KindOf(err)), Message: err.Error(), System: param.IsSystemFault(err),
		Shortage: encodeShortage(err)}
}

// FromFault is the inverse of Fault.
func FromFault(f *parleyv1.Fault) error {
	if f == nil {
		return nil
	}
	return &param.Error{Kind: param.ErrorKind(f.GetKind()), Err: errors.New(f.GetMessage()), System: f.GetSystem(),
		Shortage: decodeShortage(f.GetShortage())}
}

// encodeShortage returns the param.Shortage of an error as JSON, or "" if it has none.
func encodeShortage(err error) string {
	if shortage := param.ShortageOf(err); shortage != nil {
		return string(panics.Must(json.Marshal(shortage)))
	}
	return ""
}

func decodeShortage(text string) (shortage *param.Shortage) {
	_ = json.Unmarshal([]byte(text), &shortage) // most errors have none
	return shortage
}
