package node

import (
	"context"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"parley/internal/net/rpc"
	"parley/node/client"
)

// TestAllDrain: when all nodes are told to end, in whatever order, they leave a checkpoint of what
// the job has done.
func TestAllDrain(t *testing.T) {
	skipIfShort(t)
	data := dataset(t, 300)
	for _, order := range [][]string{{"0", "1", "2"}, {"2", "1", "0"}, {"1", "0", "2"}} {
		to := t.TempDir() // before the cluster, which ends first then
		c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer", "ps,trainer", "trainer")
		cl, err := client.Connect(t.Context(), c.network, c.address)
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		g := c.network.(*gatedNetwork)
		drained := make(chan struct{})
		g.set(500, func() {
			go func() { // rounds go on meanwhile
				defer close(drained)
				ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
				defer cancel()
				var nodes sync.WaitGroup
				for _, name := range order {
					nodes.Go(func() { c.nodes[name].Drain(ctx) })
					time.Sleep(5 * time.Millisecond)
				}
				nodes.Wait()
				if ctx.Err() != nil {
					t.Errorf("%v: they have not left within 20 s", order)
				}
			}()
		})
		if _, err := cl.Submit(t.Context(), jobOf(t, data, "run.epochs=1000000", "run.checkpoint.to="+to, "run.checkpoint.every=1h"), false); err != nil {
			t.Fatal(err)
		}
		<-drained
		if found, _ := filepath.Glob(filepath.Join(to, "*", "manifest.json")); len(found) == 0 {
			t.Errorf("%v: there is no checkpoint", order)
		}
	}
}
