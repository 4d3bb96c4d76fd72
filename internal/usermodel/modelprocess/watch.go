package modelprocess

import (
	"time"

	"parley/internal/param"
	"parley/internal/process/clock"
)

const (
	// watchInterval is short because a process can fill 2 GB of memory a second, and so 40 MB between two checks.
	watchInterval = 20 * time.Millisecond
	// surveyTicks is how often an idle process is measured, and how often its children are looked for.
	surveyTicks = 16
)

// watch stops the process if it hangs or takes too much memory. It returns when the process is to be killed.
func (p *Process) watch() {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	meter := memoryMeter{pid: p.pid}
	var counted int64 // the process's share of Pool.bytes
	defer func() { p.pool.bytes.Add(-counted) }()
	for tick := 0; !p.hasEnded(); tick++ {
		patience := p.patience.Load()
		if patience != nil {
			if err := patience.check(clock.Monotonic()); err != nil {
				p.stop(err)
			}
		}
		if survey := tick%surveyTicks == 0; survey || patience != nil {
			resident := meter.resident(survey)
			p.pool.bytes.Add(resident - counted)
			counted = resident
			p.checkMemory(resident)
		}
		select {
		case <-ticker.C:
		case <-p.ctx.Done():
		}
	}
}

func (p *Process) checkMemory(resident int64) {
	limit := p.pool.memoryLimit()
	if limit > 0 && resident > limit {
		p.stop(param.Errorf(param.Invalid, "the model's process ran out of memory: it took %d MB, may take %d MB, and was killed; "+
			"lower run.batch, declare the embeddings of model.tables small, or use nodes with more memory", resident>>20, limit>>20))
	}
}
