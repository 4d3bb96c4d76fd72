// Package coordinator schedules one job: it places workers and parameter ranges on nodes, takes checkpoints, recovers
// from failures and decides when training ends. It knows nodes, plans, terms and events. It never sees a parameter or
// a row, and no round of a batch job waits for it.
//
// # The machine and its driver
//
// The main type is Machine, a state machine without goroutines, sockets or clocks: every input passes the time. Its
// inputs are Step (a node's Response), Join, Leave and Drain (membership), Tick, and requests of users such as Stop and
// Scale. Its outputs are Orders to nodes and Events for users (TakeOutput), and BackgroundTasks for work that is too
// slow for a step (TakeTasks). Package coordserver drives the machines of a cluster, and test/sim those of simulated
// jobs. A Machine is not safe for concurrent use. Only BackgroundTask.Do may run beside its methods.
//
// A Machine handles membership, placement and recovery, which all jobs share. It leaves the rest to a workflow, for
// training, streams or scoring. Both work through the same components, each of which owns its state and embeds the
// jobContext. The transcripts in testdata/stories show the protocol at work, and are a good place to begin.
//
// # Files
//
// The core:
//   - machine.go has the main loop, workflow.go the components and the interface of a workflow, and context.go the
//     state that they share.
//   - order.go and response.go have the output and the input, whose messages proto/parley/v1/control.proto declares.
//     The function that applies a response is in the file of its subject.
//   - phase.go has the phases, limits.go the timeouts, and background.go the slow tasks.
//
// Nodes and placement:
//   - members.go, join.go and unreachable.go track the nodes. prepare.go and probe.go get them ready for the job.
//   - placement.go, reservation.go, scale.go and gather.go choose the nodes that the job uses.
//   - capacity.go and place.go divide work among them. readspeeds.go and speeds.go measure how fast they are.
//   - workerset.go, workers.go and rounds.go track and move the workers.
//   - ranges.go, move.go and replicas.go do the same for the ranges, and units.go for other work on the data.
//   - holdings.go and requeue.go serve the driver, which shares the nodes among several jobs.
//
// Failures:
//   - checkpointer.go, checkpoint.go and lastcheckpoint.go take checkpoints.
//   - recovery.go replaces lost nodes, and retries.go bounds how often.
//   - takeover.go has the stored state, and adopt.go continues a job under a new coordinator.
//
// Training on a dataset (training.go), in the order of the phases:
//   - scan.go finds the rows, and fit.go and sample.go fit the features. recall.go takes them from a checkpoint instead.
//   - datacheck.go and classcheck.go reject unsuitable data, and planner.go makes the plan.
//   - migrate.go resumes from the checkpoints of earlier releases, and trials.go searches for hyperparameters.
//   - earlystopping.go, timelimit.go and cut.go decide where training ends. curve.go pauses it for validation.
//   - evaluate.go measures the model, and gate.go compares it with the current version.
//   - refit.go trains again on all rows, and save.go has the model written.
//
// Training on a stream (stream.go):
//   - streamstart.go begins or resumes the job, streamsource.go cuts segments, and streamstep.go learns from them.
//   - streamrun.go, streamprogress.go and streamhistory.go have its log and what its checkpoints store.
//   - publish.go and streamgate.go publish its models, and streamreport.go describes it.
//
// Applying a model is in scoring.go.
//
// What users are told:
//   - status.go has the status, with the current wait (waits.go), the activity (activity.go), the time left
//     (outlook.go), and the losses and metrics (loss.go, validation.go).
//   - result.go has the outcome, from which package report makes report.json.
//   - timing.go, timeline.go and lanes.go say where the time went. utilization.go and timeshares.go measure how busy
//     the nodes were, and bottleneck.go and advice.go say what has limited the job.
package coordinator
