package client

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"parley/internal/artifact"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
)

// modelKeeper is a coordinator with a saved model, which has a baseline.
type modelKeeper struct {
	publishedPortNode
	model       *artifact.Model
	early       []string // the baselines for successive early requests; "" stands for an error
	surplus     int      // early requests beyond those
	ignoresHeld bool     // which the request allows
	sentLate    bool     // the baseline was sent with the rest of the model
	saves       bool     // the parameters should arrive early too
}

func (k *modelKeeper) Fetch(q *parleyv1.FetchRequest, s grpc.ServerStreamingServer[parleyv1.FetchReply]) error {
	if q.GetEarly() {
		if len(k.early) == 0 {
			k.surplus++
			return nil
		}
		text := k.early[0]
		k.early = k.early[1:]
		if text == "nothing" {
			return nil
		}
		if text == "" {
			return param.Errorf(param.NotOwner, "not yet")
		}
		if part, ok := strings.CutSuffix(text, " params"); ok {
			return k.sendParams(s, part)
		}
		return s.Send(&parleyv1.FetchReply{Name: artifact.BaselineFile, Data: []byte(text)})
	}
	for _, name := range k.model.FileNames() {
		if held := q.GetHeld()[name]; held != "" && held == k.model.Files[name] && !k.ignoresHeld {
			continue
		}
		k.sentLate = k.sentLate || name != artifact.ModelFile && (name != artifact.ParamsFile || k.saves)
		text := panics.Must(os.ReadFile(filepath.Join(k.model.Dir(), name)))
		if err := s.Send(&parleyv1.FetchReply{Name: name, Data: text}); err != nil {
			return err
		}
	}
	return nil
}

// sendParams sends the parameter file: all, all with the second half first, half, or half and then an error.
func (k *modelKeeper) sendParams(s grpc.ServerStreamingServer[parleyv1.FetchReply], part string) error {
	text := panics.Must(os.ReadFile(filepath.Join(k.model.Dir(), artifact.ParamsFile)))
	if half, size := int64(len(text)/2), int64(len(text)); part == "swapped" {
		return errors.Join(s.Send(&parleyv1.FetchReply{Name: artifact.ParamsFile, Data: text[half:], Seek: half}),
			s.Send(&parleyv1.FetchReply{Name: artifact.ParamsFile, Data: text[:half], Seek: -size}))
	}
	if part != "all" {
		text = text[:len(text)/2]
	}
	if err := s.Send(&parleyv1.FetchReply{Name: artifact.ParamsFile, Data: text}); err != nil || part != "broken" {
		return err
	}
	return param.Errorf(param.Retryable, "the connection broke")
}

// serve returns a client of k.
func (k *modelKeeper) serve(t *testing.T) *Client {
	network := rpc.NewInProcess()
	register := func(r grpc.ServiceRegistrar) {
		parleyv1.RegisterClusterServer(r, k)
		parleyv1.RegisterModelsServer(r, k)
	}
	server := rpc.NewServer(rpc.ServerConfig{Listener: panics.Must(network.Listen("c:1")),
		Services: []func(grpc.ServiceRegistrar){register}})
	done := make(chan error, 1)
	go func() { done <- server.Run(context.Background()) }()
	cl := connect(t, network)
	t.Cleanup(func() {
		cl.Close()
		server.Kill()
		<-done
	})
	return cl
}

// TestEarlyDownload: whatever has arrived early, the output gets the whole model and nothing else, and no file that is
// still good travels twice.
func TestEarlyDownload(t *testing.T) {
	const baseline = `{"final":true}`
	model := &artifact.Model{Kind: "linear", Job: json.RawMessage("{}"), Columns: 1, Tensors: []artifact.Tensor{
		{Name: "bias", DType: artifact.Float32, Shape: []int64{1}},
		{Name: "weights", DType: artifact.Float32, Shape: []int64{1}}}}
	fill := func(w *artifact.Writer) error { return w.Float32([]float32{1, 2}) }
	files := map[string][]byte{artifact.BaselineFile: []byte(baseline)}
	model = panics.Must(artifact.Save(t.TempDir(), model, files, fill, false))
	for name, c := range map[string]struct {
		early                                  []string
		ignoresHeld, deleted, jobFailed, saves bool
		wantLate                               bool
	}{
		"final":             {early: []string{baseline}},
		"at the second try": {early: []string{"", baseline}},
		"never":             {early: []string{"", "", ""}, wantLate: true},
		"changed since":     {early: []string{"{}"}, wantLate: true},
		"sent again":        {early: []string{baseline}, ignoresHeld: true, wantLate: true},
		"deleted":           {early: []string{baseline}, deleted: true, wantLate: true},
		"small model":       {early: []string{baseline, "nothing", "nothing", "nothing"}, saves: true, wantLate: true},
		"parameters first":  {early: []string{baseline, "all params", "nothing", "nothing"}, saves: true},
		"out of order":      {early: []string{baseline, "swapped params", "nothing", "nothing"}, saves: true},
		"parameters":        {early: []string{baseline, "nothing", "", "all params"}, saves: true},
		"after a break":     {early: []string{baseline, "broken params", "all params", "nothing"}, saves: true},
		"a failed save":     {early: []string{baseline, "nothing", "half params", "nothing"}, saves: true, wantLate: true},
		"failed job":        {early: []string{baseline}, jobFailed: true},
	} {
		t.Run(name, func(t *testing.T) {
			keeper := &modelKeeper{model: model, early: c.early, ignoresHeld: c.ignoresHeld, saves: c.saves}
			cl, to := keeper.serve(t), &Output{Dir: t.TempDir()}
			d := cl.DownloadEarly(to, "j")
			phases := slices.Repeat([]string{"fitting", "training", "training"}, 3)
			for _, phase := range phases {
				d.Notice(&parleyv1.JobStatus{Phase: phase})
				d.wait()
			}
			if c.saves {
				for _, seconds := range []float64{0, 1, 2, 3} {
					d.Notice(&parleyv1.JobStatus{Phase: "evaluating", Activity: &parleyv1.Activity{Name: "evaluating", Elapsed: seconds}})
					d.wait()
				}
				for _, written := range []float64{0, 0, 0, 0.2, 0.6, 1} {
					d.Notice(&parleyv1.JobStatus{Phase: "saving", Activity: &parleyv1.Activity{Progress: &written}})
					d.wait()
				}
			}
			if c.deleted {
				os.RemoveAll(to.Dir)
			}
			var want []string
			if !c.jobFailed {
				report := &artifact.Report{ModelSHA256: model.SHA256()}
				panics.Must(cl.fetchVerified(t.Context(), "j", "", to, report, false))
				panics.Must(artifact.Verify(to.Dir))
				want = []string{filepath.Join(to.Dir, artifact.ModelDir)}
			}
			d.Close()
			if got, _ := filepath.Glob(filepath.Join(to.Dir, "*")); !slices.Equal(got, want) {
				t.Errorf("the output has %q, want %q", got, want)
			}
			if keeper.sentLate != c.wantLate || len(keeper.early) > 0 {
				t.Errorf("sent with the model: %t; %d early requests are missing", keeper.sentLate, len(keeper.early))
			}
			if keeper.surplus > 0 {
				t.Errorf("%d early requests too many", keeper.surplus)
			}
		})
	}
}
