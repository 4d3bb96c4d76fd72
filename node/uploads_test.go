package node

import (
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/net/pki"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

func TestJobWithUploadOfAnotherToken(t *testing.T) {
	j, hash := jobOf(t, dataset(t, 10)), strings.Repeat("a", 32)
	j.Uploads.Inputs = map[string]job.Upload{"data.train.path": {Name: hash + "-" + hash}}
	_, err := jobServer{}.Submit(pki.With(t.Context(), &pki.Caller{Name: "bob"}), &parleyv1.SubmitRequest{Spec: j.Canonical()})
	if param.KindOf(err) != param.Denied {
		t.Error(err)
	}
}
