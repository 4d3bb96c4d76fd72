package rpc

import (
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// Spent packs the breakdown of a worker's time into a message.
func Spent(s param.WorkerTime) *parleyv1.Spent {
	return &parleyv1.Spent{Rounds: s.Rounds, Read: int64(s.Read), Compute: int64(s.Compute), Push: int64(s.Push), Wait: int64(s.Wait), Pull: int64(s.Pull)}
}

// FromSpent is the inverse of Spent.
func FromSpent(m *parleyv1.Spent) param.WorkerTime {
	return param.WorkerTime{Rounds: m.GetRounds(), Read: time.Duration(m.GetRead()), Compute: time.Duration(m.GetCompute()), Push: time.Duration(m.GetPush()),
		Wait: time.Duration(m.GetWait()), Pull: time.Duration(m.GetPull())}
}

// Unit converts a unit of work to its message.
func Unit(u plan.Unit) *parleyv1.Unit {
	return &parleyv1.Unit{Set: string(u.Set), Number: uint32(u.Number), Term: uint64(u.Term)}
}

// FromUnit is the inverse of Unit.
func FromUnit(u *parleyv1.Unit) plan.Unit {
	return plan.Unit{Set: plan.Set(u.GetSet()), Number: int(u.GetNumber()), Term: param.Term(u.GetTerm())}
}

// Numbers converts between the integers of messages and their named types.
func Numbers[To, From ~int | ~uint32 | ~uint64](list []From) []To {
	return buffer.Map(list, func(x From) To { return To(x) })
}
