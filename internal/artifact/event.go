package artifact

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"parley/internal/migrate"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

// EventKind says what happened.
type EventKind string

// The kinds of events.
const (
	EventStart      EventKind = "start"      // the job left the queue
	EventResume     EventKind = "resume"     // the job continues from a checkpoint of an earlier run
	EventProfile    EventKind = "profile"    // the data was read once
	EventDecision   EventKind = "decision"   // a column's type or a setting was chosen automatically
	EventQuarantine EventKind = "quarantine" // bad rows were set aside
	EventAssignment EventKind = "assignment" // workers were placed
	EventBalance    EventKind = "balance"    // trainers have no work, or a slow one gives up workers
	EventEpoch      EventKind = "epoch"      // an epoch ended
	EventEvaluation EventKind = "evaluation" // metrics were taken
	EventRefit      EventKind = "refit"      // the holdout has been measured, and the model is trained again on all rows
	EventStop       EventKind = "stop"       // early stopping ended training, and the best epoch is kept
	EventJoin       EventKind = "join"       // a node joined while the job was running
	EventLeave      EventKind = "leave"      // a node is draining, and hands over its work
	EventScale      EventKind = "scale"      // the job's limit on nodes was changed
	EventCheckpoint EventKind = "checkpoint" // a checkpoint is complete, or the job has no checkpoints or no replicas
	EventRestore    EventKind = "restore"    // the parameters were rolled back to a checkpoint
	EventFailure    EventKind = "failure"    // a node died, hung, was cut off; or the job failed
	EventRecovery   EventKind = "recovery"   // rounds advance again
	EventFenced     EventKind = "fenced"     // a worker with an outdated assignment was refused
	EventSaved      EventKind = "saved"      // the model was written
	EventPublish    EventKind = "publish"    // a model was published, or was checked against run.publish.require
	EventEnd        EventKind = "end"        // the job is over
	EventReplace    EventKind = "replace"    // the job may replace the model that is in its output
	EventModel      EventKind = "model"      // the process of a user's own model has printed a line, or a warning concerns it
	EventOutput     EventKind = "output"     // a node has written the results to the output, or could not
)

// EventCode tells programs which event of a kind it is. Messages are for people, and their wording may change.
type EventCode string

// The codes of events. Every end, evaluation and decision has one. Those of an end are the job's last phase.
const (
	CodeDone    EventCode = "done"
	CodeFailed  EventCode = "failed"
	CodeStopped EventCode = "stopped"

	CodeEpoch EventCode = "epoch" // the validation of an epoch
	CodeFinal EventCode = "final" // the evaluation of the trained model

	CodeColumn  EventCode = "column"  // a decision on the type of columns
	CodeSetting EventCode = "setting" // a decision on the value of a job key
	CodeTrial   EventCode = "trial"   // the result of a trial, which leads to a decision
	CodeRemark  EventCode = "remark"  // any other decision

	CodeRejected EventCode = "rejected" // a publish event: the job's last model has failed the requirements

	CodeWorkersMoved EventCode = "workers_moved" // a balance event: workers move to faster trainers
	CodeRangeMoved   EventCode = "range_moved"   // an assignment: a range has moved to another server
	CodeReplicated   EventCode = "replicated"    // an assignment: each range has a replica
	CodeReplicaLost  EventCode = "replica_lost"  // a failure: a range continues without a replica
)

// Decision has the parts of the message of an event with CodeColumn or CodeSetting.
type Decision struct {
	Subject string `json:"subject"`           // a job key, a column, or a list of columns with commas
	Value   string `json:"value"`             // the value of the key, or the type of the columns
	Missing string `json:"missing,omitempty"` // such as "3 of 80 missing"
	Why     string `json:"why,omitempty"`
}

// Event is a line of events.jsonl. Numbers that do not apply to its kind are nil, and are omitted from the JSON.
type Event struct {
	Time    time.Time      `json:"time"`
	Kind    EventKind      `json:"kind"`
	Code    EventCode      `json:"code,omitempty"`
	Message string         `json:"message,omitempty"` // for people
	Node    param.NodeID   `json:"node,omitempty"`
	Workers []param.Worker `json:"workers,omitempty"`
	Round   *param.Round   `json:"round,omitempty"`
	Epoch   *int           `json:"epoch,omitempty"`
	Set     string         `json:"set,omitempty"` // of an evaluation: train, test, holdout or validation
	Metrics MetricValues   `json:"metrics,omitempty"`
	// ModelSHA256 is the hash of the model of a saved event.
	ModelSHA256 string   `json:"model_sha256,omitempty"`
	Decision    Decision `json:"decision,omitzero"`
	// Tables are the versions of tables that are read.
	Tables plan.TableVersions `json:"tables,omitempty"`
	// Rows are the bad rows of a quarantine event. EventLog writes them to quarantine.jsonl, one per line, instead of
	// events.jsonl.
	Rows []plan.BadRow `json:"rows,omitempty"`
}

// UnmarshalJSON reads an event of any release.
func (e *Event) UnmarshalJSON(text []byte) error {
	type fields Event // without this method
	err := json.Unmarshal(text, (*fields)(e))
	if e.Code == "" && e.ModelSHA256 == "" {
		old := migrate.Event(string(e.Kind), e.Message)
		e.Code = EventCode(old.Code)
		e.ModelSHA256 = old.ModelSHA256
		e.Decision = cmp.Or(e.Decision, Decision(old.Decision))
	}
	return err
}

// OfEpoch reports whether the event has the metrics of an epoch, as opposed to those of the trained model.
func (e *Event) OfEpoch() bool { return e.Kind == EventEpoch || e.Code == CodeEpoch }

// EventLog writes events.jsonl. Each line is one write, so a killed process tears the last line at most, and the
// lines of several goroutines do not interleave.
type EventLog struct {
	output string
	file   *os.File
	// inherited says that quarantine.jsonl is of an earlier run, if it exists.
	inherited atomic.Bool
}

// CreateEvents creates output/events.jsonl, or with resume appends to it. Readers see each event at once.
func CreateEvents(output string, resume bool) (*EventLog, error) {
	undo, err := makeOutput(output)
	if err != nil {
		return nil, err
	}
	flags := os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	if resume {
		flags = os.O_WRONLY | os.O_CREATE | os.O_APPEND
	}
	file, err := os.OpenFile(filepath.Join(output, EventsFile), flags, 0o644)
	if err != nil {
		undo()
		return nil, err
	}
	l := &EventLog{output: output, file: file}
	l.inherited.Store(true)
	if !resume {
		if err := l.dropInherited(); err != nil {
			return nil, errors.Join(err, file.Close())
		}
	}
	return l, nil
}

// dropInherited removes the bad rows of an earlier run.
func (l *EventLog) dropInherited() error {
	if !l.inherited.Swap(false) {
		return nil
	}
	if err := os.Remove(filepath.Join(l.output, QuarantineFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// EachEvent reads the events of an output, and calls each with them. A torn last line is left out.
func EachEvent(output string, each func(Event)) error {
	f, err := os.Open(filepath.Join(output, EventsFile))
	if err != nil {
		return err
	}
	defer f.Close() // read only
	for lines := json.NewDecoder(bufio.NewReader(f)); ; {
		var e Event
		if lines.Decode(&e) != nil {
			return nil
		}
		each(e)
	}
}

// Append writes one event.
func (l *EventLog) Append(e Event) error {
	if err := l.quarantine(e); err != nil {
		return fmt.Errorf("quarantine: %w", err)
	}
	e.Rows = nil
	line, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("event: %w", err)
	}
	_, err = l.file.Write(append(line, '\n'))
	return err
}

// quarantine adds an event's bad rows to quarantine.jsonl, which only its owner can read. A resumed job either lists all
// of them again before its profile, or has an event without rows, which says that the earlier list holds.
func (l *EventLog) quarantine(e Event) error {
	if e.Kind == EventQuarantine && len(e.Rows) == 0 {
		l.inherited.Store(false)
	}
	if e.Kind != EventQuarantine && e.Kind != EventProfile && e.Kind != EventAssignment {
		return nil
	}
	if err := l.dropInherited(); err != nil || len(e.Rows) == 0 {
		return err
	}
	var text []byte
	for _, row := range e.Rows {
		line, err := json.Marshal(row)
		if err != nil {
			return err
		}
		text = append(append(text, line...), '\n')
	}
	file, err := os.OpenFile(filepath.Join(l.output, QuarantineFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Close())
}

// Close closes the file.
func (l *EventLog) Close() error { return l.file.Close() }

// WithoutRows returns a line of events without its quarantined rows, which are private and may take many megabytes.
func WithoutRows(line []byte) []byte {
	var e Event
	if !bytes.Contains(line, []byte(`"rows":[`)) || json.Unmarshal(line, &e) != nil {
		return line
	}
	e.Rows = nil
	return panics.Must(json.Marshal(e))
}
