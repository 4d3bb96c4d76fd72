package plan

// A task (job.Task) alternates between two sets of work units. The single unit of SetNextPass plans the next Pass, and
// the units of SetPass carry it out.
const (
	SetNextPass Set = "next-pass"
	SetPass     Set = "pass"
)

// Pass is the next step of a task: units that trainers run in any order, and perhaps more than once.
type Pass struct {
	Units int    // may be 0
	Doing string // what they do, for the job's status: "scores the rows"
	// State is given to each unit, and with their results to the planning of the next pass. With Done it is the task's result.
	State []byte
	Done  bool
}
