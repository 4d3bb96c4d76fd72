package process

import (
	"fmt"
	"strconv"
	"testing"

	"parley/internal/job"
)

// currentRules is job.RunRules as the tables of model hashes store it.
var currentRules = strconv.Itoa(job.RunRules)

// checkStoredHash compares a model's hash with the one that a table has recorded under some job.RunRules.
//
// Nodes with the same rules may share a job, so they must have the same arithmetic. Hence updating may change a hash
// only if the rules have risen since. A table must also record each rise, or it would excuse a later change.
func checkStoredHash(hash, stored, storedRules string, updating bool) error {
	rules, _ := strconv.Atoi(storedRules) // a new row has none
	switch {
	case updating && rules < job.RunRules:
		return nil
	case rules != job.RunRules:
		return fmt.Errorf("the stored hash is of job.RunRules %d, which is now %d: run with -update", rules, job.RunRules)
	case hash != stored:
		return fmt.Errorf("the model hash is %s, want %s: if that is intended, raise job.RunRules, and run with -update",
			hash, stored)
	}
	return nil
}

func TestHashesChangeOnlyWithTheRules(t *testing.T) {
	earlier := strconv.Itoa(job.RunRules - 1)
	for _, c := range []struct {
		hash, rules      string
		updating, passes bool
	}{
		{"old", currentRules, false, true},
		{"new", currentRules, true, false},
		{"new", earlier, true, true},
		{"new", "", true, true},
		{"old", earlier, false, false},
	} {
		if err := checkStoredHash(c.hash, "old", c.rules, c.updating); (err == nil) != c.passes {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
