package versions

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/process/panics"
)

func (p *place) file(name string) string { return filepath.Join(p.dir, "out", name) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestRestoredVersionIsNotPruned: a version that is older than keep allows, as after a pin or a restore, stays until a job
// has published.
func TestRestoredVersionIsNotPruned(t *testing.T) {
	bothPlaces(t, func(t *testing.T, p *place) {
		p.mustTrain(1)
		backup := p.clone()
		p.mustTrain(2, 3)
		check(t, os.CopyFS(p.file("versions/1"), os.DirFS(backup.file("versions/1"))))
		panics.Must(p.open().Settle(t.Context()))
		panics.Must(p.open().Republish(t.Context(), 1))
		p.mustTrain(1)
		p.want("1:day1 2:day2 3:day3 4:day1", 1)
	})
}

// TestCopiedVersionIsCurrent: the highest directory counts for readers too, whichever number it had elsewhere, and even if
// the version of the output's own model is gone.
func TestCopiedVersionIsCurrent(t *testing.T) {
	bothPlaces(t, func(t *testing.T, p *place) {
		other := newPlace(t, false)
		other.mustTrain(5)
		p.mustTrain(1)
		check(t, os.CopyFS(p.file("versions/2"), os.DirFS(other.file("versions/1"))))
		p.want("1:day1 2:day5", 5)
		check(t, os.RemoveAll(p.file("versions/1")))
		panics.Must(p.open().Settle(t.Context()))
		p.want("2:day5", 5)
		if own := panics.Must(artifact.Verify(p.file("model"))); dayOf(own.DataSHA256) != 5 {
			t.Errorf("the output's own model has %s", own.DataSHA256)
		}
		if n := panics.Must(artifact.ReadReport(p.file(""))).Publication.Version; n != 2 {
			t.Errorf("the output's report says version %d", n)
		}
	})
}

func TestIncompleteVersionIsPassedOver(t *testing.T) {
	bothPlaces(t, func(t *testing.T, p *place) {
		p.mustTrain(1)
		check(t, os.Mkdir(p.file("versions/2"), 0o755))
		check(t, os.WriteFile(p.file("versions/2/job.json"), nil, 0o644))
		p.mustTrain(2)
		p.want("1:day1 3:day2", 2)
		p.mustTrain(3)
		if _, err := os.Stat(p.file("versions/2")); err == nil {
			t.Error("it is never deleted")
		}
	})
}

// TestStalledPublisher: a command that stalls before any change, and is overtaken meanwhile, changes no version of the
// other one. It has no lease here, as a stream has none.
func TestStalledPublisher(t *testing.T) {
	bothPlaces(t, func(t *testing.T, start *place) {
		start.mustTrain(1, 2)
		for stallAt, stalled := 1, true; stalled; stallAt++ {
			p := start.clone()
			o, changes, overtaker := p.open(), 0, 0
			var published map[string]string
			o.BeforeChange = func() error {
				if changes++; changes == stallAt {
					overtaker = panics.Must(p.open().Republish(t.Context(), 2))
					published = filesIn(p.file(nameOf(overtaker)))
				}
				return nil
			}
			report, err := o.Submit(t.Context(), p.trained(3, 0.9, p.history()), &job.Publish{}, false)
			if stalled = changes >= stallAt; !stalled {
				break
			}
			if !maps.Equal(filesIn(p.file(nameOf(overtaker))), published) || p.served() != 2 {
				t.Fatalf("stalled at change %d, it has changed version %d, or day %d is served", stallAt, overtaker, p.served())
			}
			if err == nil && report.Publication.Version >= overtaker {
				t.Fatalf("stalled at change %d, it claims version %d", stallAt, report.Publication.Version)
			}
		}
	})
}

// TestRollbackIsRepeatedAfterABegunVersion: or else a stalled command could undo a rollback that has succeeded.
func TestRollbackIsRepeatedAfterABegunVersion(t *testing.T) {
	p := newPlace(t, true)
	p.mustTrain(1, 2)
	panics.Must(p.open().Republish(t.Context(), 1))
	check(t, os.Mkdir(p.file("versions/4"), 0o755))
	check(t, os.WriteFile(p.file("versions/4/report.json"), nil, 0o644))
	if n := panics.Must(p.open().Republish(t.Context(), 1)); n != 5 {
		t.Errorf("the rollback has the number %d", n)
	}
}

func TestPromoteTellsModelsWithTheSameParametersApart(t *testing.T) {
	p, dir := newPlace(t, false), t.TempDir()
	model := modelOf(t, dir, 1, regression)
	for i, category := range []string{"b", "b", "c"} {
		fill := func(w *artifact.Writer) error { return w.Float32([]float32{0, 1}) }
		panics.Must(artifact.Save(dir, model, map[string][]byte{artifact.VocabularyFile: []byte(category + "\n")}, fill, true))
		n := panics.Must(p.open().Promote(t.Context(), panics.Must(OpenEntry(model.Dir(), dir)), dir))
		if want := max(1, i); n != want {
			t.Errorf("promotion %d has the number %d, want %d", i, n, want)
		}
	}
}

// TestPromoteWhileTheSourceIsReplaced: the promotion fails, or else the output has the model that was opened, everywhere.
func TestPromoteWhileTheSourceIsReplaced(t *testing.T) {
	bothPlaces(t, func(t *testing.T, start *place) {
		for replaceAt, replaced := 0, true; replaced; replaceAt++ {
			p, dir := start.clone(), t.TempDir()
			e := panics.Must(OpenEntry(modelOf(t, dir, 2, regression).Dir(), dir))
			o, changes := p.open(), -1
			o.BeforeChange = func() error {
				if changes++; changes == replaceAt {
					modelOf(t, dir, 4, regression)
				}
				return nil
			}
			check(t, o.BeforeChange())
			_, err := o.Promote(t.Context(), e, dir)
			replaced = changes >= replaceAt
			if err != nil {
				wantError(t, err, "another model has replaced")
				p.want("", 0)
				continue
			}
			p.want("1:day2", 2)
			if own := panics.Must(artifact.Verify(p.file("model"))); dayOf(own.DataSHA256) != 2 {
				t.Errorf("replaced at change %d, the output's own model has %s", replaceAt, own.DataSHA256)
			}
		}
	})
}

func TestRejectedModelOfAnotherTaskCanBePromoted(t *testing.T) {
	p := newPlace(t, false)
	p.mustTrain(1)
	e := p.trained(2, 0.1, p.history())
	e.Model = modelOf(t, e.Logs, 2, "{data: {train: /in.csv, label: z}, model: linear, output: /out}")
	panics.Must(p.open().Submit(t.Context(), e, gate, false))
	rejected := p.file(artifact.RejectedDir)
	panics.Must(p.open().Promote(t.Context(), panics.Must(OpenEntry(rejected, rejected)), rejected))
	p.want("1:day1 2:day2 rejected:day2", 2)
}

// TestRowsThatAreChangedBack: their model is published again, unless a person has chosen the current version.
func TestRowsThatAreChangedBack(t *testing.T) {
	p := newPlace(t, false)
	submit := func(day int) {
		e := p.trained(day, 0.9, p.history())
		e.Report.Window = nil
		panics.Must(p.open().Submit(t.Context(), e, &job.Publish{}, false))
	}
	for _, day := range []int{1, 2, 1, 1} {
		submit(day)
	}
	p.want("1:day1 2:day2 3:day1", 1)
	panics.Must(p.open().Republish(t.Context(), 2))
	submit(1)
	p.want("1:day1 2:day2 3:day1 4:day2", 2)
}

func TestOtherPartitionValuesAreOtherRows(t *testing.T) {
	p := newPlace(t, false)
	for _, partitions := range []string{"b", "b", "c"} {
		e := p.trained(1, 0.9, p.history())
		e.Report.PartitionsSHA256 = partitions
		panics.Must(p.open().Submit(t.Context(), e, gate, false))
	}
	p.want("1:day1 2:day1", 1)
}

func TestCopiesOfTheQuarantineArePrivate(t *testing.T) {
	p := newPlace(t, false)
	e := p.trained(1, 0.9, p.history())
	check(t, os.WriteFile(filepath.Join(e.Logs, artifact.QuarantineFile), nil, 0o644))
	panics.Must(p.open().Submit(t.Context(), e, gate, false))
	for _, dir := range []string{"", "versions/1/"} {
		if mode := panics.Must(os.Stat(p.file(dir + artifact.QuarantineFile))).Mode().Perm(); mode != 0o600 {
			t.Errorf("%s%s has the mode %v", dir, artifact.QuarantineFile, mode)
		}
	}
}
