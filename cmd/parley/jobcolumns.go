package main

// This file has the cells that show a job's window and the verdict on its model. Scripts read the tables in a pipe, so
// there the columns and the phases stay as they are, and both go into the free text of the last column.

import (
	"cmp"
	"slices"
	"strings"

	"parley/internal/report/display"
	"parley/node/httpapi"
)

// lastColumns are the columns WINDOW and WHY of a table of jobs.
type lastColumns struct {
	hasWindow bool // otherwise there is only WHY
}

func newLastColumns(jobs []httpapi.Job, terminal bool) lastColumns {
	return lastColumns{terminal && slices.ContainsFunc(jobs, func(j httpapi.Job) bool { return j.Window != nil })}
}

func (c lastColumns) header() display.Raw {
	if c.hasWindow {
		return "WINDOW\tWHY"
	}
	return "WHY"
}

// cells returns those of a job. reason says what it waits for or why it has ended, or is "-".
func (c lastColumns) cells(j *httpapi.Job, reason string) display.Raw {
	text := display.Escape(c.why(j, reason))
	if c.hasWindow {
		text = display.Escape(cmp.Or(j.Window.String(), "-")) + "\t" + text
	}
	return display.Raw(text)
}

// why adds the verdict to a reason, and the window unless that has its own column.
func (c lastColumns) why(j *httpapi.Job, reason string) string {
	var parts []string
	switch {
	case j.Rejected():
		parts = append(parts, "rejected: "+j.ShortRefusal())
	case j.InVersions():
		parts = append(parts, "published")
	}
	if reason != "-" {
		parts = append(parts, reason)
	}
	if j.Window != nil && !c.hasWindow {
		parts = append(parts, "window "+j.Window.String())
	}
	return cmp.Or(strings.Join(parts, "; "), "-")
}

func phaseCell(j *httpapi.Job, terminal bool) string {
	if terminal && j.Rejected() {
		return j.Phase + " (rejected)"
	}
	return j.Phase
}
