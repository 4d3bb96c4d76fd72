package agent_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// useManyCategories gives the cluster data whose model has 140,000 columns. Each category occurs twice, and many in
// different units.
func (c *cluster) useManyCategories() {
	rows := []byte("a,b,c,d,y\n")
	for i := range 70_000 {
		rows = fmt.Appendf(rows, "a%d,b%d,c%d,d%d,%d\n", i%35_000, i/2, (i+1)/2, min(i, 69_999-i), i%7/4^i%11/10)
	}
	c.check(os.WriteFile(filepath.Join(c.data, "rows.csv"), rows, 0o644))
}

// TestLostCategories: the trainers that hold the counts of the categories are lost when these are to be merged.
func TestLostCategories(t *testing.T) {
	c := startCluster(t, "ps")
	c.useManyCategories()
	holders := []func(){c.add("trainer"), c.add("trainer")}
	want := c.follow(c.submit(func() {}, "run.epochs=1"))
	lost := make(chan struct{})
	lose := sync.OnceFunc(func() {
		holders[0]()
		holders[1]()
		close(lost)
	})
	defer hooks.Delete(c)
	hooks.Store(c, func() {
		if within("fetchCategories") {
			lose()
		}
	})
	id := c.submit(func() {}, "run.epochs=1")
	c.await(lost)
	c.add("trainer")
	c.add("trainer")
	got := c.follow(id)
	if got.ModelSHA256 != want.ModelSHA256 || !strings.Contains(got.events, "140000 columns") || !strings.Contains(got.events, "was lost") {
		t.Errorf("model %q, want %q:\n%s", got.ModelSHA256, want.ModelSHA256, got.events)
	}
}

// TestSaveAhead: a model that is written during its evaluation is the one that is written afterwards, as it is if a range
// has moved meanwhile.
func TestSaveAhead(t *testing.T) {
	c := startCluster(t, "ps", "ps", "trainer")
	c.useManyCategories()
	defer hooks.Delete(c)
	run := func(meanwhile func()) (r *result, writtenLate bool) {
		begun, late := make(chan struct{}), make(chan struct{})
		begin, writeLate := sync.OnceFunc(func() { close(begun) }), sync.OnceFunc(func() { close(late) })
		hooks.Store(c, func() {
			if within("writeAhead") {
				begin()
			} else if within("writeModel") {
				writeLate()
			}
		})
		evaluate := make(chan struct{})
		id := c.submit(func() {
			if within("hookedModel.Evaluate") {
				select {
				case <-evaluate:
				case <-c.ctx.Done():
				}
			}
		})
		c.await(begun)
		meanwhile()
		close(evaluate)
		r = c.follow(id)
		select {
		case <-late:
			return r, true
		default:
			return r, false
		}
	}
	early, earlyIsLate := run(func() {})
	late, lateIsLate := run(func() { c.nodes[1].Drain(c.ctx) })
	if earlyIsLate || !lateIsLate {
		t.Errorf("written after the evaluation: %t without a move, %t with one:\n%s", earlyIsLate, lateIsLate, late.events)
	}
	if early.fault != "" || early.ModelSHA256 != late.ModelSHA256 || early.Objective != late.Objective {
		t.Errorf("written ahead: %+v\nafterwards: %+v", early, late)
	}
}
