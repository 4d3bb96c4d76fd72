package parleyv1

// This file converts the values that are used far beyond messages, and therefore have Go types of their own: errors,
// the times of workers, and units of work.

import (
	"encoding/json"
	"errors"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

// FaultOf packs an error into a message; nil gives nil.
func FaultOf(err error) *Fault {
	if err == nil {
		return nil
	}
	return &Fault{
		Kind:     int32(param.KindOf(err)),
		Message:  err.Error(),
		System:   param.IsSystemFault(err),
		Shortage: EncodeShortage(err),
	}
}

// Err is the inverse of FaultOf.
func (f *Fault) Err() error {
	if f == nil {
		return nil
	}
	return &param.Error{
		Kind:     param.ErrorKind(f.Kind),
		Err:      errors.New(f.Message),
		System:   f.System,
		Shortage: DecodeShortage(f.Shortage),
	}
}

// EncodeShortage returns the param.Shortage of an error as JSON, or "" if it has none.
func EncodeShortage(err error) string {
	if shortage := param.ShortageOf(err); shortage != nil {
		return string(panics.Must(json.Marshal(shortage)))
	}
	return ""
}

// DecodeShortage is the inverse of EncodeShortage.
func DecodeShortage(text string) (shortage *param.Shortage) {
	_ = json.Unmarshal([]byte(text), &shortage) // most errors have none
	return shortage
}

// SpentOf packs the breakdown of a worker's time into a message.
func SpentOf(t param.WorkerTime) *Spent {
	return &Spent{
		Rounds:  t.Rounds,
		Read:    int64(t.Read),
		Compute: int64(t.Compute),
		Push:    int64(t.Push),
		Wait:    int64(t.Wait),
		Pull:    int64(t.Pull),
	}
}

// Value is the inverse of SpentOf. It is zero for nil.
func (s *Spent) Value() param.WorkerTime {
	return param.WorkerTime{
		Rounds:  s.GetRounds(),
		Read:    time.Duration(s.GetRead()),
		Compute: time.Duration(s.GetCompute()),
		Push:    time.Duration(s.GetPush()),
		Wait:    time.Duration(s.GetWait()),
		Pull:    time.Duration(s.GetPull()),
	}
}

// UnitOf converts a unit of work to its message.
func UnitOf(u plan.Unit) *Unit { return &Unit{Set: u.Set, Number: uint32(u.Number), Term: u.Term} }

// Value is the inverse of UnitOf. It is zero for nil.
func (u *Unit) Value() plan.Unit {
	return plan.Unit{Set: u.GetSet(), Number: int(u.GetNumber()), Term: u.GetTerm()}
}
