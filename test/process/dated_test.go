package process

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// TestLaterDates trains on three years with spells of some days, and predicts the mean of each day of the fourth.
func TestLaterDates(t *testing.T) {
	t.Parallel()
	for name, mean := range map[string]func(years float64) float64{
		"level":    func(float64) float64 { return 0 },
		"trending": func(years float64) float64 { return 2 * years },
		"seasonal": func(years float64) float64 { return 2 * math.Sin(2*math.Pi*years) },
		"shifted":  func(years float64) float64 { return math.Copysign(2, years-1.6) },
	} {
		p, r := newPlace(t), rand.New(rand.NewPCG(1, 2))
		rows, spell := []string{}, 0.0
		for day := range 4 * 365 {
			spell = 0.7*spell + 0.7*r.NormFloat64()
			date := time.Date(2020, 1, 1+day, 0, 0, 0, 0, time.UTC).Format("20060102T150405")
			rows = append(rows, fmt.Sprintf("%s,%.3f\n", date, mean(float64(day)/365)+spell))
		}
		p.write("past.csv", "date,y\n"+strings.Join(rows[:3*365], ""))
		p.write("future.csv", "date,y\n"+strings.Join(rows[3*365:], ""))
		job := "{data: past.csv, model: {kind: linear, gam: true}}" // without a split, the curve competes for the season
		if name != "seasonal" {
			job = p.ok("data", "profile", "past.csv", "--job")
		}
		p.write("job.yaml", job)
		p.ok("train", "job.yaml", "--force", "output=out", "run.checkpoint=off")
		o, squares := p.run("predict", "out", "future.csv"), 0.0
		for day, cell := range strings.Fields(o.stdout) {
			x, _ := strconv.ParseFloat(cell, 64)
			squares += math.Pow(x-mean(3+float64(day)/365), 2)
		}
		if rmse := math.Sqrt(squares / 365); !(rmse < 0.45) || !strings.Contains(o.stderr, " of date") {
			t.Errorf("%s: the RMSE is %.2f, with the messages %q, for\n%s", name, rmse, o.stderr, job)
		}
	}
}

// TestLaterYears: the trend of a numeric year goes on, and values far outside the training range are counted.
func TestLaterYears(t *testing.T) {
	t.Parallel()
	p, rows := newPlace(t), "a,b,y\n"
	for i := range 500 {
		b := float64(i%50) / 8
		rows += fmt.Sprintf("%d,%v,%.1f\n", 2010+i%13, b, float64(5*(i%13))+8*math.Sin(b))
	}
	p.write("rows.csv", rows)
	p.write("job.yaml", "{data: rows.csv, model: {kind: linear, gam: true}, run: {checkpoint: off}, output: out}")
	p.ok("train", "job.yaml")
	got := predictNumbers(p, "2023,0,\n2026,0,\n2007,0,\n2015,-9,\n")
	for i, want := range []float64{65, 80, -15, 25} {
		if math.Abs(got[i]-want) > 1 {
			t.Errorf("row %d is predicted as %v, want %v", i, got[i], want)
		}
	}
	p.write("new.csv", "a,b,y\n2023,0,1\n2026,,2\n0,9,3\n")
	for _, command := range []string{"predict", "evaluate"} {
		if o := p.run(command, "out", "new.csv"); !strings.Contains(o.stdout+o.stderr, "extrapolated: 2 of a, 1 of b") {
			t.Errorf("%s says %s%s", command, o.stdout, o.stderr)
		}
	}
	server := p.serve("out")
	invoke(t, server, http.StatusOK, p.read("new.csv"), "Content-Type", "text/csv")
	response, err := http.Get("http://" + server.HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer http.DefaultClient.CloseIdleConnections()
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); !regexp.MustCompile(`out_of_range_values_total{column="a".*} 2\n`).Match(text) {
		t.Errorf("serve does not count them:\n%s", text)
	}
}

// TestShiftInValidationRows: a feature keeps its effect if the latest fifth of the rows has another level.
func TestShiftInValidationRows(t *testing.T) {
	t.Parallel()
	p, rows := newPlace(t), "a,b,y\n"
	for month := range 200 {
		b, level := month*7%5-2, float64(month)/10+2*math.Sin(float64(month)/12)
		if month >= 160 {
			level = 4
		}
		rows += fmt.Sprintf("%d-%02d-01,%d,%.2f\n", 1995+month/12, 1+month%12, b, level+float64(b+month%3))
	}
	p.write("rows.csv", rows)
	p.write("job.yaml", "{data: {train: rows.csv, split: {time: a}}, model: {kind: linear, gam: true}, output: out}")
	p.ok("train", "job.yaml")
	got := predictNumbers(p, "2012-01-01,0,\n2012-01-01,1,\n")
	if math.Abs(got[0]-4) > 1 || math.Abs(got[1]-got[0]-1) > 0.1 {
		t.Errorf("the predictions are %v, want 4 and 5", got)
	}
}

// TestDatesOnlyAtFirst: the first row suggests a datetime column, but all rows decide its type.
func TestDatesOnlyAtFirst(t *testing.T) {
	t.Parallel()
	for later, isTime := range map[string]bool{"2024-02-01": true, "never": false} {
		p := newPlace(t)
		p.write("x.csv", "when,y\n"+strings.Repeat("2024-01-31,1\n"+later+",2\n", 5000))
		p.write("job.yaml", "{data: {train: x.csv, test: x.csv, label: y}, model: {kind: linear}, output: out}")
		o := p.run("train", "job.yaml")
		if o.code != 0 || strings.Contains(o.stderr, "when: time") != isTime {
			t.Errorf("%s: %s", later, o.stderr)
		}
	}
}
