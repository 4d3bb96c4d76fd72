package artifact

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

func TestUsersFilesAreInTheWay(t *testing.T) {
	for _, c := range []struct{ name, text string }{
		{EventsFile, `{"at":"2026-03-01","late":1}` + "\n"},
		{EventsFile, `{"time":"2026-03-01T10:00:00Z","kind":"click","message":"hello"}` + "\n"},
		{EventsFile, `{"time":"2026-03-01T10:00:00Z","kind":"start","user":3}` + "\n"},
		{ReportFile, `{"job": "plumber", "hours": 3}`},
		{JobFile, `{"name":"mine","data":{"train":{"path":"a.csv"}},"model":"logistic","output":"."}`},
		{QuarantineFile, `{"patient": 1}`},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, c.name), []byte(c.text), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := CheckOutput(dir, true); err == nil || !strings.Contains(err.Error(), c.name+" is in the way") {
			t.Errorf("%s: %v", c.text, err)
		}
	}
}

func TestOwnFilesAreReplaced(t *testing.T) {
	dir := t.TempDir()
	log := panics.Must(CreateEvents(dir, false))
	bad := Event{Time: time.Now(), Kind: EventQuarantine, Message: "1 row", Rows: []plan.BadRow{{Set: plan.SetTrain}}}
	for _, err := range []error{log.Append(bad), log.Close(), WriteReport(dir, new(Report)), WriteJob(dir, new(job.Job).Canonical())} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if mode := panics.Must(os.Stat(filepath.Join(dir, QuarantineFile))).Mode(); mode != 0o600 {
		t.Errorf("the bad rows have the mode %v", mode)
	}
	const releases = "../../test/process/testdata/"
	for _, output := range []string{dir, releases + "0.1.0/csv", releases + "0.2.1/stream/out", releases + "0.5.0", releases + "0.6.0"} {
		panics.Must(os.Stat(output))
		if err := CheckOwnFiles(output, nil, ResultFiles...); err != nil {
			t.Error(err)
		}
	}
}
