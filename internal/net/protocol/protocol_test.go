package protocol

import (
	"strings"
	"testing"

	"parley/internal/param"
)

func TestCheck(t *testing.T) {
	node := Build{Release: "1.2.0", Protocol: 7, Rules: 30}
	if err := Check(node, Decode(node.Encode())); err != nil {
		t.Errorf("the same build: %v", err)
	}
	const sameRelease = "Parley 1.2.0 (protocol 7, training rules 30), but its caller runs Parley 1.2.0 "
	for header, want := range map[string]string{
		"1.2.1 7 30": "Parley 1.2.0, but its caller runs Parley 1.2.1:",
		"":           "Parley 1.2.0, but its caller runs Parley 0.7.0 or earlier:",
		"1.2.0 8 30": sameRelease + "(protocol 8, training rules 30)",
		"1.2.0 7 29": sameRelease + "(protocol 7, training rules 29)",
		"1.2.0 x":    sameRelease + "(protocol 0, training rules 0)",
	} {
		err := Check(node, Decode(header))
		if param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", header, err)
		}
	}
}
