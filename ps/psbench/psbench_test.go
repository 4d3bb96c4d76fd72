package psbench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"parley/internal/net/pki"
	"parley/internal/param"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// talk runs one side on pipes and returns its peer's ends; end closes its input and
// waits for it.
func talk(t *testing.T, run func(in io.Reader, out io.Writer) error) (*json.Encoder, *json.Decoder, func()) {
	t.Helper()
	in, toIn := io.Pipe()
	fromOut, out := io.Pipe()
	done := make(chan error, 1)
	go func() { done <- run(in, out); _ = out.Close() }()
	return json.NewEncoder(toIn), json.NewDecoder(fromOut), func() {
		_ = toIn.Close()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// TestPhases measures for a moment: each phase gives figures, and both sides end with
// their input.
func TestPhases(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "security")
	if _, err := pki.Create(dir, pki.DefaultLife); err != nil {
		t.Fatal(err)
	}
	for name, keys := range map[string]string{"plain": "", "secure": dir} {
		t.Run(name, func(t *testing.T) { measureAll(t, serverSetup{Servers: 1, Clients: 1, Space: testSpace, Keys: keys}) })
		t.Run(name+" with copies", func(t *testing.T) {
			order := serverSetup{Servers: 1, Clients: 1, Space: testSpace, Keys: keys, Copies: true}
			copies, _, end := server(t, order)
			defer end()
			order.Copies, order.CopyAt = false, copies.Data
			measureAll(t, order)
		})
	}
}

const testSpace, testKeys = 18, 2000

// server starts one, and returns where it is and what it says after that.
func server(t *testing.T, order serverSetup) (a serverAddresses, more *json.Decoder, end func()) {
	t.Helper()
	in, more, end := talk(t, func(in io.Reader, out io.Writer) error { return Serve(t.Context(), in, out) })
	if err := in.Encode(order); err != nil {
		t.Fatal(err)
	}
	if err := more.Decode(&a); err != nil {
		t.Fatal(err)
	}
	return a, more, end
}

func measureAll(t *testing.T, order serverSetup) {
	a, _, end := server(t, order)
	defer end()
	phase, figure, stop := talk(t, func(in io.Reader, out io.Writer) error { return Drive(t.Context(), in, out) })
	defer stop()
	if err := phase.Encode(clientSetup{Space: order.Space, SparseKeys: testKeys, Keys: order.Keys, Seconds: 0.02, Servers: []serverAddresses{a}}); err != nil {
		t.Fatal(err)
	}
	for _, p := range phases {
		var x measurement
		if err := phase.Encode(p.name); err != nil {
			t.Fatal(err)
		}
		if err := figure.Decode(&x); err != nil {
			t.Fatal(err)
		}
		if x.Err != "" || x.Seconds <= 0 || x.Bytes <= 0 || p.name == "single" && !(x.P99 >= x.P50 && x.P50 > 0) {
			t.Errorf("%s: %+v", p.name, x)
		}
	}
}

// TestCopyRefuses: a server ends, and says why, when a copy does not take what its range was sent. This one has fewer keys.
func TestCopyRefuses(t *testing.T) {
	copies, _, endCopies := server(t, serverSetup{Servers: 1, Clients: 1, Space: testSpace, Copies: true})
	defer endCopies()
	a, more, end := server(t, serverSetup{Servers: 1, Clients: 1, Space: testSpace + 1, CopyAt: copies.Data})
	defer end()
	ctx, cancel := context.WithCancel(t.Context())
	phase, figure, stop := talk(t, func(in io.Reader, out io.Writer) error { return Drive(ctx, in, out) })
	defer stop()
	if err := errors.Join(phase.Encode(clientSetup{Space: testSpace + 1, SparseKeys: testKeys, Seconds: 0.02, Servers: []serverAddresses{a}}), phase.Encode("sparse-push")); err != nil {
		t.Fatal(err)
	}
	var f serverFailure
	if err := more.Decode(&f); err != nil || !strings.Contains(f.Err, "beyond") {
		t.Errorf("%v: %q", err, f.Err)
	}
	cancel() // as Run does then
	var x measurement
	if err := figure.Decode(&x); err != nil || x.Err == "" {
		t.Errorf("the client has measured %+v, %v", x, err)
	}
}

func TestLists(t *testing.T) {
	l := newKeyLists(1, 1000, 1<<18)
	seen := map[uint32]bool{}
	for range 100 {
		keys := l.fresh()
		if len(keys) != 1000 || !slices.IsSorted(keys) || keys[999] >= 1<<18 || seen[keys[0]] {
			t.Fatalf("%d keys from %d to %d", len(keys), keys[0], keys[len(keys)-1])
		}
		seen[keys[0]] = true
		l.recycle(keys)
	}
	if len(l.free) != 1 {
		t.Errorf("%d lists are free", len(l.free))
	}
}

// TestMixed: the lists are new, their keys are not.
func TestMixed(t *testing.T) {
	l := newKeyLists(1, 1000, 1<<18)
	known, seen := map[uint32]bool{}, map[string]bool{}
	for _, k := range slices.Concat(l.known...) {
		known[k] = true
	}
	for range 100 {
		keys := l.mixed()
		id := fmt.Sprint(keys)
		if len(keys) < 900 || len(keys) > 1000 || !slices.IsSorted(keys) || len(slices.Compact(slices.Clone(keys))) < len(keys) || seen[id] {
			t.Fatalf("%d keys, seen %v", len(keys), seen[id])
		}
		if i := slices.IndexFunc(keys, func(k uint32) bool { return !known[k] }); i >= 0 {
			t.Fatalf("key %d is new", keys[i])
		}
		seen[id] = true
		l.recycle(keys)
	}
}

func TestValidate(t *testing.T) {
	good := Config{Servers: 1, Replicas: 1, Clients: 1, Seconds: 1, Space: 26}
	if err := good.Validate(); err != nil {
		t.Error(err)
	}
	for i, change := range []func(*Config){func(c *Config) { c.Servers = 0 }, func(c *Config) { c.Clients = 99 }, func(c *Config) { c.Seconds = -1 }, func(c *Config) { c.Space = 40 }, func(c *Config) { c.Replicas = 3 }} {
		c := good
		change(&c)
		if param.KindOf(c.Validate()) != param.Invalid {
			t.Errorf("%d: %v", i, c.Validate())
		}
	}
}
