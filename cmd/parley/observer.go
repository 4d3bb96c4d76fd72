package main

import (
	"fmt"
	"math"
	"path/filepath"
	"time"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/report/display"
	"parley/node/upload"
)

// The methods in this file, with Event, Status and Drafting, make a progress a runner.Observer.

func (p *progress) Note(message string) { p.line("%s", message) }

func (p *progress) Warn(w param.Warning) {
	p.Idle()
	printWarnings(w)
}

func (p *progress) Submitted(j *job.Job) {
	p.job = j
	p.refitting = false
	p.epochs = epochLog{}
	p.subject, p.printed = "", time.Now()
}

// Progress shows an upload.
func (p *progress) Progress(doing, path string, done, total upload.Size) {
	const barInterval, lineInterval = 100 * time.Millisecond, 10 * time.Second
	if since := time.Since(p.printed); since < barInterval || !p.live && since < lineInterval {
		return
	}
	p.printed = time.Now()
	text := fmt.Sprintf("%s %s, %v of %v", doing, filepath.Base(path), done, total)
	if !p.live {
		p.line("%s", text)
		return
	}
	p.show(progressBar(new(float64(done)/float64(total))) + text)
}

// Chosen shows the candidates. They are progress, so that standard output stays that of the chosen job.
func (p *progress) Chosen(candidates []job.Candidate) {
	w := newNumberTable(p.out, 2)
	display.Fprintf(w, "\n\t%s\t±\t  candidate\n", candidates[0].Metric)
	digits := max(0, 4-int(linalg.Log(max(*candidates[0].Value, 1e-9))/math.Ln10)) // about five significant ones
	for _, x := range candidates {
		switch {
		case x.Value == nil:
			display.Fprintf(w, "\tfailed\t\t  %s: %s\n", x.Name, x.Error)
		case x.Chosen:
			display.Fprintf(w, "chosen\t%.*f\t\t  %s\n", digits, *x.Value, x.Name)
		default:
			display.Fprintf(w, "\t%.*f\t%.*f\t  %s\n", digits, *x.Value, digits, x.StandardError, x.Name)
		}
	}
	display.Fprintln(w)
	w.Flush()
	p.line("± is the standard error of the difference from the chosen model.")
}
