package versions

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/process/panics"
	"parley/internal/storage/checkpoint"
)

// otherCommand opens the output as another process would.
func (p *place) otherCommand() *Output {
	folder := func(string) (checkpoint.Store, error) { return bucketStore{checkpoint.Folder(p.dir + "/out")}, nil }
	return panics.Must(Open(p.path(), folder))
}

// TestOneCommandAtATime: of the commands that begin at the same moment exactly one gets the lock, and keeps it for as
// long as it likes. Its release leaves nothing behind.
func TestOneCommandAtATime(t *testing.T) {
	bothPlaces(t, func(t *testing.T, p *place) {
		synctest.Test(t, func(t *testing.T) {
			var holders atomic.Int32
			var commands sync.WaitGroup
			for range 4 {
				commands.Go(func() {
					release, err := p.otherCommand().Lock(t.Context())
					if err != nil {
						wantError(t, err, "another command is training or publishing")
						return
					}
					defer release()
					holders.Add(1)
					time.Sleep(3 * leaseTimeout)
					_, err = p.otherCommand().Lock(t.Context())
					wantError(t, err, "another command")
				})
			}
			commands.Wait()
			if holders.Load() != 1 || len(p.files()) > 0 {
				t.Errorf("%d commands have had the lock, and have left %v", holders.Load(), p.files())
			}
		})
	})
}

// TestLeaseExpires: the lock of a command that has died or is stalled is taken over, and that command publishes nothing.
func TestLeaseExpires(t *testing.T) {
	p := newPlace(t, true)
	entry := p.trained(1, 0.9, p.history())
	synctest.Test(t, func(t *testing.T) {
		stalled := p.otherCommand()
		defer panics.Must(stalled.Lock(t.Context()))()
		stalled.lease.stop()
		began := time.Now()
		defer panics.Must(p.otherCommand().Lock(t.Context()))()
		if waited := time.Since(began); waited < leaseTimeout || waited > leaseTimeout+time.Second {
			t.Errorf("the second command has waited for %v", waited)
		}
		_, err := stalled.Submit(t.Context(), entry, gate, false)
		wantError(t, err, "another command has taken over")
	})
	p.want("", 0)
}
