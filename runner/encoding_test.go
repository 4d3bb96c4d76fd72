package runner

import (
	"os"
	"strings"
	"testing"

	"parley/internal/parse/charset"
	"parley/internal/process/panics"
)

// withCities returns a table with a further column of cities.
func withCities(rows int, cities ...string) string {
	rest := strings.Split(table(1, rows), "\n")[1:]
	return lines("y,a,b,w,day,city", rows, func(i int) string { return rest[i] + "," + cities[i%len(cities)] })
}

func TestEncodedDataGivesTheModelOfItsTwin(t *testing.T) {
	f := newFixture(t)
	request := ofData("logistic").forced()
	request.Test = "test.csv"
	f.write("rows.csv", withCities(300, "Łódź", "Kraków", "Toruń"))
	f.write("test.csv", withCities(50, "Łódź", "Kraków"))
	want := f.train(request).Report

	f.write("rows.csv", withCities(300, "\xA3\xF3d\x9F", "Krak\xF3w", "Toru\xF1"))
	f.write("test.csv", withCities(50, "\xA3\xF3d\x9F", "Krak\xF3w"))
	f.refuses(request, "rows.csv:2: is not valid UTF-8")
	request.Encoding = "windows-1250"
	got := f.train(request).Report
	f.equal("the hash", got.ModelSHA256, want.ModelSHA256)
	f.equal("the metrics", got.Metrics.Test, want.Metrics.Test)
}

// TestResumingTakesAnEncoding continues jobs that were stored as release 0.7.0 stored them, without the key.
func TestResumingTakesAnEncoding(t *testing.T) {
	f := newFixture(t)
	f.write("rows.csv", withCities(600, "Z\xFCrich", "K\xF6ln", "Bern"))
	guessed := longJob("data.train.encoding=" + charset.Mixed)
	want := f.hash(guessed.into("whole"))
	f.interrupt(guessed, "out")
	stored := panics.Must(f.begin(Request{}).jobOf(t.Context(), "out"))
	stored.Data.Train.Encoding = ""
	f.must(os.WriteFile("out/job.json", stored.Canonical(), 0o644))
	f.must(os.CopyFS("copy", os.DirFS("out")))

	_, err := f.Continue(t.Context(), Request{Path: "copy"})
	if err == nil || !strings.Contains(err.Error(), "data.train.encoding") {
		t.Errorf("without the key: %v", err)
	}
	const key = "data.train.encoding=windows-1252"
	byOutput, err := f.Continue(t.Context(), Request{Path: "copy", Overrides: []string{key}})
	f.must(err)
	for _, r := range []*Result{byOutput, f.train(longJob(key).resuming())} {
		f.equal("resumed, and the hash", []any{r.Resumed, r.Report.ModelSHA256}, []any{true, want})
	}
}
