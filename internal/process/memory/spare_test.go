package memory

import (
	"errors"
	"sync/atomic"
	"testing"

	"parley/internal/param"
)

// cache is a CacheHolder without jobs.
type cache struct {
	process *process
	bytes   atomic.Int64
}

func (*cache) Holdings() []Holding              { return nil }
func (*cache) StopForMemory(param.JobID, Usage) {}

func (c *cache) DropCaches() bool {
	bytes := c.bytes.Swap(0)
	c.process.used.Add(-bytes)
	return bytes > 0
}

// TestCachesGiveWay: a job that fits without a cache is neither refused nor stopped.
func TestCachesGiveWay(t *testing.T) {
	for name, need := range map[string]func(*process){
		"an allocation": func(p *process) {
			if err := p.Require(700e6, func(Usage) error { return errors.New("refused") }); err != nil {
				p.t.Error(err)
			}
		},
		"growth":                 func(p *process) { p.grow(570) },
		"growth up to the limit": func(p *process) { p.grow(640) },
	} {
		t.Run(name, func(t *testing.T) {
			inProcess(t, func(p *process) {
				c := &cache{process: p}
				defer p.Watch(c)()
				p.set("job", Growing, 0)
				if !p.Spares(300e6) || p.Spares(500e6) {
					t.Error("a cache may take half of what is free")
				}
				c.bytes.Store(300e6)
				p.grow(300)
				if c.bytes.Load() == 0 {
					t.Error("the cache was dropped without need")
				}
				need(p)
				p.wantStopped(nil)
				if c.bytes.Load() != 0 {
					t.Error("the cache was not dropped")
				}
			})
		})
	}
}
