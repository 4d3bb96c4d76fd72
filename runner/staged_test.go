package runner

import (
	"path/filepath"
	"testing"

	"parley/internal/process/panics"
)

func TestStagedRowsStayOnlyForResuming(t *testing.T) {
	f := newFixture(t)
	const command = "data.train={path: 'exec:cat rows.csv', format: csv}"
	staged := func(dir string) int { return len(panics.Must(filepath.Glob(dir + "/*"))) }

	f.refuses(ofJob(command, "data.label=none"), "none")
	f.equal("the output of a job that was refused exists", exists("out"), false)

	f.interrupt(longJob(command), "parley resume "+panics.Must(filepath.Abs("out")))
	f.refuses(ofJob(command, "data.label=none"), "none")
	f.equal("directories after an interrupt and a refusal", staged("out/stage"), 1)
	f.train(ofJob(command).folded(2))
	f.equal("the stage of a job that is done exists", exists("out/stage"), false)

	f.write("shared/exec-1/rows", "of another job")
	f.train(ofJob(command, "data.stage=shared", "output=other"))
	f.equal("directories in a shared stage", staged("shared"), 1)
}
