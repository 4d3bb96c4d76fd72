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
	var granted int64 // the most that it has taken while there was room for that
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
			if resident > granted {
				granted = p.checkGrowth(resident, granted)
			}
		}
		select {
		case <-ticker.C:
		case <-p.ctx.Done():
		}
	}
}

// checkGrowth stops a process that has grown beyond the limit, and returns what it is granted from now on. The limit also
// falls when the node needs memory for something else, such as a checkpoint. A process that merely keeps its size is not
// the reason for that, and is left to the node's own guard, which first frees what it can.
func (p *Process) checkGrowth(resident, granted int64) int64 {
	const fluctuation = 32 << 20 // of an allocator from batch to batch
	limit := p.pool.memoryLimit()
	if limit <= 0 || resident <= limit {
		return resident
	}
	if resident > granted+fluctuation {
		p.stop(param.Errorf(param.Invalid, "the model's process ran out of memory: it took %d MB, may take %d MB, and was killed; "+
			"lower run.batch, declare the embeddings of model.tables small, or use nodes with more memory", resident>>20, max(limit, granted)>>20))
	}
	return granted
}
