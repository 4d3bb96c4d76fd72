package upload

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/usermodel/code"
	parleyv1 "parley/proto/parley/v1"
)

// provideCode uploads the archive of the files of a user's own model. Unlike data they are uploaded even if the nodes see
// them, since users edit their code while a job runs, and a node that joins later needs the version that it began with.
// The result has an empty Name if the nodes must read the files themselves.
func (s *Session) provideCode(ctx context.Context, j *job.Job) (u job.Upload, err error) {
	files := j.Model.CodeFiles()
	archive, err := code.Pack(files)
	if err != nil {
		return u, err
	}
	if want := j.Model.CodeSHA256; want != "" && code.SHA256(archive) != want {
		return u, param.Errorf(param.Invalid, "the files of the model, such as %s, have changed since the job began: "+
			"restore them, or train again from the start", files[0])
	}
	probe := &parleyv1.SurveyRequest_Input{Input: &parleyv1.InputProbe{Path: files[0]}}
	trainers, err := s.ask(ctx, &parleyv1.SurveyRequest{Subject: probe}, trainer, true)
	if len(trainers) == 0 {
		return u, err
	}
	dir, err := os.MkdirTemp("", "parley-code-")
	if err != nil {
		return u, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, artifact.CodeFile)
	if err := os.WriteFile(file, archive, 0o600); err != nil {
		return u, err
	}
	u.Path = artifact.CodeFile
	u.Name, err = s.upload(ctx, file, []string{file})
	if param.KindOf(err) == param.Full { // the nodes check that their files are the same
		s.observer.Warn(param.Warningf("not_uploaded", "the nodes read %s themselves, so do not change it while the "+
			"job runs. It cannot be uploaded, because %v", files[0], err))
		return job.Upload{}, nil
	}
	if err != nil {
		return u, cmp.Or(ctx.Err(), fmt.Errorf("cannot upload %s: %w", files[0], err))
	}
	return u, nil
}
