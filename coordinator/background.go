package coordinator

// This file lets the Machine, which has no goroutines, hand slow computations to its driver. Components queue them with
// jobContext.background, and the driver fetches them with TakeTasks.

import "time"

// BackgroundTask is work that is too slow for a step of the machine, such as merging data statistics. The
// driver calls Do without holding its locks, one task at a time and in order. It then calls Then like any
// other input of the machine. The tasks of a job that has ended may be skipped.
type BackgroundTask struct {
	// Do does the work. It may run while the machine takes other inputs.
	Do func() error
	// machine is the one that has queued the task. TakeTasks sets it.
	machine *Machine
	// then continues the job after Do has succeeded. An error of Do fails the job instead.
	then func()
}

// Then passes the result of Do to the machine.
func (c BackgroundTask) Then(now time.Time, err error) {
	m := c.machine
	m.now = now
	switch {
	case m.over():
		return
	case err != nil:
		m.fail(err)
	default:
		c.then()
	}
	// Like every input, this one ends by running the steps of the job's phase, which the result may have unblocked.
	m.advance()
}

// background queues a BackgroundTask. then is called if do succeeds.
func (d *jobContext) background(do func() error, then func()) {
	d.tasks = append(d.tasks, BackgroundTask{Do: do, then: then})
}

// TakeTasks returns and clears the pending background tasks.
func (m *Machine) TakeTasks() []BackgroundTask {
	tasks := m.tasks
	m.tasks = nil
	for i := range tasks {
		tasks[i].machine = m
	}
	return tasks
}
