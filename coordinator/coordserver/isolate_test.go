package coordserver

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/coordinator"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// stores are the job directories of one coordinator, or of a group in which each applies all entries.
type stores []string

func (dirs stores) configure(c *Config, member int) {
	c.Dir = dirs[member]
	if len(dirs) > 1 {
		c.Group = func() []string { return nil }
	}
}

func (dirs stores) lead(s *Server) {
	if len(dirs) == 1 {
		return
	}
	s.Lead(func(entry []byte) (failed error) {
		for range 2 { // entries may be replayed
			for _, dir := range dirs {
				_, err := ApplyEntry(dir, entry)
				failed = errors.Join(failed, err)
			}
		}
		return failed
	})
	synctest.Wait()
}

// run starts a member as the leader, and ends it after f.
func (dirs stores) run(t *testing.T, member int, f func(t *testing.T, w *world)) {
	t.Helper()
	inBubbleWith(t, func(c *Config) { dirs.configure(c, member) }, func(t *testing.T, w *world) {
		dirs.lead(w.server)
		f(t, w)
		w.stop()
		synctest.Wait()
	})
}

// aloneAndInGroup runs a test with one coordinator and with three.
func aloneAndInGroup(t *testing.T, name string, f func(t *testing.T, dirs stores)) {
	t.Run(name+"/alone", func(t *testing.T) { f(t, stores{t.TempDir()}) })
	t.Run(name+"/group", func(t *testing.T) { f(t, stores{t.TempDir(), t.TempDir(), t.TempDir()}) })
}

func (w *world) withRecord(id string, f func(r *jobRecord)) {
	w.server.mu.Lock()
	defer w.server.mu.Unlock()
	f(w.server.jobs.byID[param.JobID(id)])
}

func (w *world) expect(id, phase, text string) {
	w.t.Helper()
	synctest.Wait()
	j := w.status(id).GetJobs()[0]
	said := j.GetCause() + j.GetUndelivered() + j.GetWhy()
	if j.GetPhase() != phase || !strings.Contains(said, text) || text == "" && j.GetUndelivered() != "" {
		w.t.Fatalf("job %s is %s (%s), want %s (%s)", id, j.GetPhase(), said, phase, text)
	}
}

func isSave(m *parleyv1.CoordinatorMessage) bool { return m.GetSave() != nil }

func TestPanicFailsOneJob(t *testing.T) {
	type fault func(w *world, n *agent, id string)
	saved := func(_ *world, n *agent, id string) {
		n.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Saved{Saved: &parleyv1.Saved{Job: id, Sha256: "abc"}}})
	}
	broken := func(then fault) fault { // nearly every method of the zero Machine panics
		return func(w *world, n *agent, id string) {
			w.withRecord(id, func(r *jobRecord) { r.machine = new(coordinator.Machine) })
			then(w, n, id)
		}
	}
	locked := func(f func(s *Server, r *jobRecord)) fault {
		return func(w *world, _ *agent, id string) { w.withRecord(id, func(r *jobRecord) { f(w.server, r) }) }
	}
	for name, inject := range map[string]fault{
		"tick":   broken(func(w *world, _ *agent, _ string) { w.pass(tickEvery) }),
		"step":   broken(saved),
		"status": broken(func(w *world, _ *agent, _ string) { w.status("") }),
		"store":  broken(locked(func(s *Server, r *jobRecord) { s.driver.markDirtyLocked(r) })),
		"join":   broken(func(w *world, _ *agent, _ string) { w.connect("m") }),
		"stop": broken(func(w *world, _ *agent, id string) {
			_, _ = w.server.Stop(w.t.Context(), &parleyv1.StopRequest{Job: id})
		}),
		"load": broken(locked(func(s *Server, r *jobRecord) {
			s.driver.loads.changed[r] = true
			s.driver.loadExcludingLocked(nil, "n")
		})),
		"report": func(w *world, n *agent, id string) {
			w.withRecord(id, func(r *jobRecord) {
				r.machine.Step(time.Now(), "n", &parleyv1.Saved{})
				r.machine.ReleaseData()
				w.server.driver.dispatchLocked(r)
			})
		},
		"encode": locked(func(s *Server, r *jobRecord) {
			r.orderedNodes = nil
			r.orders = append(r.orders, coordinator.Order{To: "n"})
			s.driver.dispatchLocked(r)
		}),
		"fill": locked(func(s *Server, r *jobRecord) {
			s.driver.postLocked(r, outgoingOrder{to: s.nodes.byNode["n"], fill: func() { panic("injected") }})
		}),
		"task": locked(func(s *Server, r *jobRecord) {
			r.tasks = append(r.tasks, coordinator.BackgroundTask{Do: func() error { panic("injected") }})
			s.driver.dispatchLocked(r)
		}),
	} {
		aloneAndInGroup(t, name, func(t *testing.T, dirs stores) {
			var bad, good string
			dirs.run(t, 0, func(t *testing.T, w *world) {
				n := w.connect("n", "ps", "trainer").lives().works(isSave)
				for _, id := range []*string{&bad, &good} {
					*id = w.submit()
					w.pass(time.Second)
					w.expect(*id, "saving", "writes the model")
				}
				x := w.watch(t.Context(), bad)
				synctest.Wait()
				inject(w, n, bad)
				ends := n.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetEnd().GetJob() == bad })
				if len(ends) != 1 || ends[0].GetEnd().GetDonePlan() != "" {
					t.Errorf("the node must release the job and keep its checkpoints: %v", ends)
				}
				w.wait(x)
				if !strings.Contains(x.outcome.GetFault().GetMessage(), "panic") {
					t.Errorf("outcome %v", x.outcome)
				}
				saved(w, n, good)
				w.expect(good, "done", "")
			})
			for member := range dirs {
				dirs.run(t, member, func(_ *testing.T, w *world) {
					w.expect(bad, "failed", "internal error on coordinator c: panic")
					w.expect(good, "done", "")
				})
			}
		})
	}
}

func TestBrokenRecordIsSetAside(t *testing.T) {
	for name, c := range map[string]struct{ file, old, new, cause string }{
		"syntax":  {stateFile, `{`, `[`, stateFile},
		"spec":    {stateFile, `"logistic"`, `7`, stateFile},
		"id":      {stateFile, `"ID":"`, `"ID":"x`, "belongs to"},
		"panic":   {stateFile, `"Era"`, `"Moving":{"Range":99},"Era"`, "panic"},
		"ended":   {stateFile, `"Phase":"saving"`, `"Phase":"done"`, outcomeFile},
		"outcome": {outcomeFile, ``, "\xff", outcomeFile},
		"empty":   {outcomeFile, ``, ``, outcomeFile},
	} {
		aloneAndInGroup(t, name, func(t *testing.T, dirs stores) {
			var id string
			dirs.run(t, 0, func(_ *testing.T, w *world) {
				w.connect("n", "ps", "trainer").lives().works(isSave)
				id = w.submit()
				w.pass(time.Second)
			})
			path := filepath.Join(dirs[0], id, c.file)
			text, _ := os.ReadFile(path) // there is no outcome yet
			text = bytes.Replace(text, []byte(c.old), []byte(c.new), 1)
			err := os.WriteFile(path, text, 0o600)
			if err != nil {
				t.Fatal(err)
			}
			for i := range len(dirs) + 1 {
				dirs.run(t, i%len(dirs), func(_ *testing.T, w *world) {
					w.pass(time.Second)
					w.expect(id, "failed", c.cause)
				})
			}
			for i, dir := range dirs {
				kept, _ := filepath.Glob(filepath.Join(dir+".broken", id+".*"))
				if len(kept) != 1 {
					t.Fatalf("member %d has set aside %v", i, kept)
				}
				got, err := os.ReadFile(filepath.Join(kept[0], c.file))
				if (err == nil && bytes.Equal(got, text)) != (i == 0) {
					t.Errorf("member %d has not kept its own copy: %v", i, err)
				}
			}
		})
	}
}
