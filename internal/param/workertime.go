package param

import "time"

// WorkerTime is the breakdown of a worker's time over some rounds.
type WorkerTime struct {
	Rounds  uint64        // contributed to
	Read    time.Duration // until the rows of a batch or a data shard were there
	Compute time.Duration
	Push    time.Duration // until all ranges had the contribution
	Wait    time.Duration // then, until the first range answered from the next version: for other workers, and for the servers
	Pull    time.Duration // from then on, until all ranges had answered
}

// Add adds o to s.
func (s *WorkerTime) Add(o WorkerTime) {
	s.Rounds += o.Rounds
	s.Read += o.Read
	s.Compute += o.Compute
	s.Push += o.Push
	s.Wait += o.Wait
	s.Pull += o.Pull
}

// Total returns the sum of all durations.
func (s WorkerTime) Total() time.Duration { return s.Read + s.Compute + s.Push + s.Wait + s.Pull }
