//go:build !windows

// Windows cannot replace a file in one step. Only package model is built there, which writes nothing.

package artifact

import (
	"fmt"
	"path/filepath"

	"github.com/google/renameio/v2"
)

// WriteReport writes output/report.json in one step; the directory must exist.
func WriteReport(output string, r *Report) error {
	text, err := marshal(r)
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	err = renameio.WriteFile(filepath.Join(output, ReportFile), text, 0o644, renameio.WithTempDir(output))
	if err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	return nil
}

// WriteJob writes output/job.json, the job in canonical form, by which it can be
// resumed.
func WriteJob(output string, canonical []byte) error {
	err := renameio.WriteFile(filepath.Join(output, JobFile), canonical, 0o644, renameio.WithTempDir(output))
	if err != nil {
		return fmt.Errorf("write job: %w", err)
	}
	return nil
}
