package sim

import (
	"encoding/json"
	"fmt"
	"time"

	"parley/coordinator"
	"parley/internal/linalg/buffer"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// A simulated scoring job makes some passes over its units. The state of a pass is its number, and the result of a unit
// names the pass and the unit, so that the next pass can check that it has each once.
const taskPasses, taskUnits = 3, 12

func unitResult(pass, unit int) string { return fmt.Sprint(pass, unit) }

func (t *trainerNode) runTask(in *parleyv1.Fit) {
	pass := 0
	_ = json.Unmarshal(in.State, &pass) // there is none at first
	for _, u := range buffer.Map(in.Units, (*parleyv1.Unit).Value) {
		result := []byte(unitResult(pass, u.Number))
		if u.Set == plan.SetNextPass {
			result = t.world.nextPass(pass, in.Results)
		}
		t.later(time.Second, func() { t.tell(coordinator.FitResponse{Unit: u, Fit: result, Err: t.world.storageError()}) })
	}
}

func (w *World) nextPass(last int, results [][]byte) []byte {
	for unit := range min(last, 1) * taskUnits {
		if got := string(results[unit]); got != unitResult(last, unit) {
			panic(fmt.Sprintf("unit %d of pass %d has the result %q", unit, last, got))
		}
	}
	if last == taskPasses {
		w.result = []float32{float32(len(results))}
	}
	text, _ := json.Marshal(plan.Pass{State: fmt.Append(nil, last+1), Units: taskUnits, Done: last == taskPasses})
	return text
}
