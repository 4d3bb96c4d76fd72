package coordserver

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/proto"

	"parley/coordinator"
	parleyv1 "parley/proto/parley/v1"
)

// BenchmarkStatus asks a coordinator that remembers 5,000 jobs about all of them.
func BenchmarkStatus(b *testing.B) {
	s := New(Config{Node: "c", Leader: func() (string, bool) { return "", true }, Limits: coordinator.DefaultLimits, Logger: slog.New(slog.DiscardHandler)})
	for i := range 5000 {
		reply, err := s.Submit(b.Context(), &parleyv1.SubmitRequest{Spec: testJob(b).Canonical(), Run: fmt.Sprint(i)})
		if err != nil {
			b.Fatal(err)
		}
		if _, err := s.Stop(b.Context(), &parleyv1.StopRequest{Job: reply.GetJob()}); err != nil {
			b.Fatal(err)
		}
	}
	for b.Loop() {
		reply, err := s.Status(b.Context(), &parleyv1.StatusRequest{})
		if err != nil {
			b.Fatal(err)
		}
		if _, err := proto.Marshal(reply); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkRestart starts a coordinator that has 500 ended jobs. They are copies of testdata/ended, which an agent has
// stored for a job of 1,000 trees, and whose ID was replaced by JOB.
func BenchmarkRestart(b *testing.B) {
	const jobs = 500
	config := Config{Node: "c", Dir: b.TempDir(), Leader: func() (string, bool) { return "", true },
		Limits: coordinator.DefaultLimits, Logger: slog.New(slog.DiscardHandler)}
	for i := range jobs {
		id := fmt.Sprint("trees-", i)
		dir := filepath.Join(config.Dir, id)
		if err := os.CopyFS(dir, os.DirFS("testdata/ended")); err != nil {
			b.Fatal(err)
		}
		state, err := os.ReadFile(filepath.Join(dir, stateFile))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, stateFile), bytes.Replace(state, []byte("JOB"), []byte(id), 1), 0o600)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		if all := New(config).jobs.all; len(all) != jobs || !all[0].archived || all[0].score == nil {
			b.Fatal("the jobs were not loaded")
		}
	}
}
