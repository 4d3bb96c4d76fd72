package protocol

import (
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		a, b     uint32
		together bool
	}{{1, 1, true}, {1, 2, true}, {2, 1, true}, {0, 1, false}, {1, 0, false}, {0, 0, false}, {1, 3, false}, {3, 1, false}} {
		err := Check(Build{Node: "a", Release: "0.1.0", Version: c.a}, Build{Node: "b", Release: "0.2.0", Version: c.b})
		if (err == nil) != c.together {
			t.Errorf("versions %d and %d: %v", c.a, c.b, err)
		}
		if err != nil && (!strings.Contains(err.Error(), "0.1.0") || !strings.Contains(err.Error(), "0.2.0")) {
			t.Errorf("the error does not name both versions: %v", err)
		}
	}
	if err := Check(Build{Node: "a", Version: 1}, Build{Node: "b", Version: 2}, Build{Node: "c", Version: 3}); err == nil || !strings.Contains(err.Error(), "c runs") {
		t.Errorf("a node that is two versions behind one of the others: %v", err)
	}
}
