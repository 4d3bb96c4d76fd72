package runner

import (
	"context"
	"os"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/node/access"
	"parley/node/exit"
)

// checkInputs refuses a job whose results would replace its own data, even if Parley has written that.
func checkInputs(j *job.Job) error {
	for key, source := range map[string]*job.Source{"data.train": &j.Data.Train, "data.test": j.Data.Test} {
		if source == nil {
			continue
		}
		for _, name := range slices.Concat(artifact.ResultFiles, []string{artifact.ModelDir}) {
			result := strings.TrimRight(j.Output, "/") + "/" + name
			if source.Path.Full() == result || strings.HasPrefix(source.Path.Full(), result+"/") || isSameFile(source.Path.Full(), result) {
				return exit.Usagef("output: the job would replace %s, which it reads as %s: choose another output",
					access.ShortPath(result), key)
			}
		}
	}
	return nil
}

func isSameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// checkOwnFiles refuses to replace a user's files, where opening the output does not see to that: nodes publish the
// versions of a stream and write the results of a detached job, and only --folds needs artifact.FoldsFile.
func (s *submission) checkOwnFiles(ctx context.Context) error {
	j := s.job
	if j.IsStream() {
		remote := s.storage.Remote()
		defer remote.Close()
		output, err := versions.Open(j.Output, remote.Checkpoints)
		if err != nil {
			return err
		}
		return output.CheckOwnFiles(ctx)
	}
	var names []string
	if s.Detach {
		names = slices.Clone(artifact.ResultFiles)
	}
	if s.Folds > 0 {
		names = append(names, artifact.FoldsFile)
	}
	if strings.Contains(j.Output, "://") {
		return nil
	}
	return artifact.CheckOwnFiles(j.Output, nil, names...)
}
