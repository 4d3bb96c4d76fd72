package process

import "testing"

// TestSlowTrainer: it changes no result and takes its time: half of the rows of two
// epochs, a hundred times as slowly.
func TestSlowTrainer(t *testing.T) {
	longTest(t)
	plain := trainReport(t, "run.epochs=2")
	slow := trainReport(t, "run.epochs=2", "--trainers", "2", "--chaos", "slow=trainer-1:100x")
	if slow.ModelSHA256 != plain.ModelSHA256 || slow.Seconds.Train < 0.3 {
		t.Errorf("hash %s in %v s, with a slow trainer %s in %v s", plain.ModelSHA256, plain.Seconds.Train, slow.ModelSHA256, slow.Seconds.Train)
	}
}

func TestChaosRefuses(t *testing.T) {
	for _, args := range [][]string{
		{"train", "JOB", "--chaos", "slow=trainer-9:2x"}, {"train", "JOB", "--chaos", "slow=2x"}, {"train", "JOB", "--cluster", "127.0.0.1:1", "--chaos", "slow=trainer-0:2x"},
		{"agent", "--bind", "127.0.0.1:0", "--chaos", "slow=trainer-0:2x"}, {"agent", "--bind", "127.0.0.1:0", "--roles", "ps", "--chaos", "slow=2x"},
	} {
		if args[0] == "train" {
			args = append([]string{"train", jobFile(t), "output=" + t.TempDir()}, args[2:]...)
		}
		o := waitFor(t, startParley(t, args...), patience)
		if o.code != 2 {
			t.Errorf("%q: exit code %d: %s", args, o.code, o.stderr)
		}
	}
}
