package record

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tested is a running Recorder. Its tests use the fake clock of synctest.
type tested struct {
	*Recorder
	t    *testing.T
	log  bytes.Buffer
	stop func() // returns when Run has
}

func start(t *testing.T, config Config, changes ...func(*Recorder)) *tested {
	s := &tested{t: t}
	var err error
	s.Recorder, err = New(config, slog.New(slog.NewTextHandler(&s.log, nil)), nil)
	must(t, err)
	for _, change := range changes {
		change(s.Recorder)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		s.Run(ctx)
		close(ended)
	}()
	s.stop = func() {
		cancel()
		<-ended
	}
	t.Cleanup(s.stop)
	return s
}

// collect returns a request whose rows have an input of about some bytes.
func (s *tested) collect(id string, rows, bytes int) *Request {
	q := new(Request)
	q.Begin(s.Recorder, &Head{Time: time.Now(), RequestID: id, Model: "m", SHA256: "ab"})
	for row := range rows {
		q.Add(fmt.Appendf(nil, `{"text":"%s"}`, strings.Repeat("x", bytes)), fmt.Appendf(nil, `"prediction":%d`, row+1))
	}
	return q
}

// send commits a request, and waits until the writer has had its turn.
func (s *tested) send(id string, rows, bytes int) {
	s.collect(id, rows, bytes).Commit(rows)
	time.Sleep(writeInterval)
	synctest.Wait()
}

// contents are the lines in the record files of a directory.
type contents struct {
	ids   []string // of each line, oldest first
	files int
	bytes int64
}

func (c contents) count(id string) (n int) {
	for _, other := range c.ids {
		if other == id {
			n++
		}
	}
	return n
}

// read checks that all files are private, and that their lines are whole.
func read(t *testing.T, dir string) (c contents) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		if !fileName.MatchString(e.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		must(t, err)
		if info, _ := e.Info(); info.Mode() != 0o600 {
			t.Errorf("%s has the mode %v", e.Name(), info.Mode())
		}
		c.files++
		c.bytes += int64(len(text))
		for line := range bytes.Lines(text) {
			var fields struct {
				ID              string `json:"request_id"`
				Row, Prediction int
			}
			if err := json.Unmarshal(line, &fields); err != nil || fields.Row != fields.Prediction ||
				line[len(line)-1] != '\n' {
				t.Fatalf("%s has the line %.200q: %v", e.Name(), line, err)
			}
			c.ids = append(c.ids, fields.ID)
		}
	}
	return c
}

func TestStoppingLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "new", "record")
		s := start(t, Config{dir, DefaultLimit})
		const odd = "{\"a\":1}\n\"\\\x00\u2028"
		s.collect("many", 5000, 100).Commit(5000)
		s.collect("failed", 5000, 100).Discard()
		s.collect("long", 3, writeBytes/2).Commit(3)
		s.collect(odd, 1, 0).Commit(1)
		s.stop()
		c := read(t, dir)
		if c.count("many") != 5000 || c.count("long") != 3 || c.count(odd) != 1 || len(c.ids) != 5004 {
			t.Errorf("%d lines", len(c.ids))
		}
		if s.written.Load() != 5004 || s.memory.used.Load() != 0 || s.pending.Load() != 0 || s.log.Len() > 0 {
			t.Errorf("%d lines written, %d bytes held, log %s", s.written.Load(), s.memory.used.Load(), &s.log)
		}
	})
}

// TestLimit: two servers share a directory and its limit, and delete only finished record files.
func TestLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := Config{t.TempDir(), 64 << 10}
		labels := filepath.Join(config.Dir, "labels.jsonl")
		must(t, os.WriteFile(labels, []byte("half a line"), 0o644))
		quiet, busy := start(t, config), start(t, config)
		quiet.send("quiet", 1, 10)
		for i := range 40 {
			busy.send(fmt.Sprint(i), []int{25, 25, 5}[i%3], []int{10, 100, 5000}[i%3])
			if i%10 == 0 {
				quiet.send("quiet", 1, 10)
			}
			if c := read(t, config.Dir); c.bytes > config.Limit {
				t.Fatalf("after request %d, the files have %d bytes", i, c.bytes)
			}
		}
		c := read(t, config.Dir)
		if c.count("quiet") != 5 || c.count("39") != 25 || c.count("0") != 0 || c.bytes < config.Limit*3/4 {
			t.Errorf("%d bytes are left, with the lines %q", c.bytes, c.ids)
		}
		busy.collect("too long", 1, 64<<10).Commit(1)
		busy.send("short", 1, 10)
		if c := read(t, config.Dir); c.count("short") != 1 || c.count("39") != 25 || busy.allDropped() != 1 {
			t.Errorf("%d lines were dropped, and these are left: %q", busy.allDropped(), c.ids)
		}
		if text, _ := os.ReadFile(labels); string(text) != "half a line" {
			t.Errorf("another file now has %q", text)
		}
	})
}

// The request is small in memory, where its lines share their head.
func TestOneRequestDoesNotDisplaceTheRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := Config{t.TempDir(), 1 << 20}
		s := start(t, config)
		s.send("earlier", 1, 10)
		s.send(strings.Repeat("a", 1000), 2000, 10)
		s.send("later", 1, 10)
		s.stop()
		c := read(t, config.Dir)
		if len(c.ids) != 2 || c.count("earlier") != 1 || s.dropped[tooLarge].Load() != 2000 {
			t.Errorf("the record has %d lines, and the log says %s", len(c.ids), &s.log)
		}
	})
}

func TestNewFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s := start(t, Config{dir, DefaultLimit})
		s.send("deleted", 1, 10)
		must(t, os.RemoveAll(dir))
		s.send("first hour", 1, 10)
		s.send("first hour", 1, 10)
		time.Sleep(time.Hour)
		s.send("second hour", 1, 10)
		if c := read(t, dir); c.files != 2 || len(c.ids) != 3 {
			t.Errorf("%+v", c)
		}
	})
}

func TestRestartRepairsHalfLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := Config{t.TempDir(), DefaultLimit}
		s := start(t, config)
		s.send("a", 2, 10_000)
		s.stop()
		names, _ := filepath.Glob(filepath.Join(config.Dir, "*"))
		must(t, os.Truncate(names[0], read(t, config.Dir).bytes-1))
		start(t, config)
		if c := read(t, config.Dir); len(c.ids) != 1 {
			t.Errorf("%+v", c)
		}
	})
}

func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var free atomic.Int64
		s := start(t, Config{dir, DefaultLimit}, func(r *Recorder) {
			r.files.write = func(f *os.File, text []byte) (int, error) {
				n, err := f.Write(text[:min(int64(len(text)), free.Load())])
				if free.Add(-int64(n)); n < len(text) {
					err = syscall.ENOSPC
				}
				return n, err
			}
		})
		free.Store(1000)
		for range 300 {
			s.send("full", 10, 100)
		}
		c := read(t, dir)
		if c.files != 1 || len(c.ids) != 4 || s.written.Load() != 4 || s.dropped[writeFailed].Load() != 2996 {
			t.Errorf("%+v; %d lines written and %d dropped", c, s.written.Load(), s.allDropped())
		}
		free.Store(1 << 30)
		for range 400 {
			s.send("free", 1, 10)
		}
		s.stop()
		if n := read(t, dir).count("free"); n != 400 {
			t.Errorf("%d lines after the disk had room again", n)
		}
		if log := s.log.String(); strings.Count(log, "no space left") != 2 || strings.Count(log, "written again") != 1 {
			t.Errorf("the log of 70 s is:\n%s", log)
		}
	})
}

func TestStuckDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		writes := make(chan struct{})
		defer synctest.Wait() // until the writer has closed its file
		defer close(writes)
		s := start(t, Config{dir, DefaultLimit}, func(r *Recorder) {
			r.memory.limit = 1 << 20
			r.files.write = func(f *os.File, text []byte) (int, error) {
				<-writes
				return f.Write(text)
			}
		})
		for i := range 100 {
			s.send("stuck", 1+i%2*999, 100)
			if held := s.memory.used.Load(); held > s.memory.limit {
				t.Fatalf("%d bytes are held", held)
			}
		}
		queued := s.pending.Load()
		if queued < 3000 || queued+s.dropped[queueFull].Load() != 50*1001 {
			t.Errorf("%d lines are queued and %d dropped", queued, s.allDropped())
		}

		// The exit waits while the disk makes progress, and then gives up.
		began := time.Now()
		go func() {
			time.Sleep(stuckAfter - 2*time.Second)
			writes <- struct{}{}
		}()
		s.stop()
		if waited := time.Since(began); waited < 2*stuckAfter-2*time.Second || waited > 2*stuckAfter {
			t.Errorf("the exit took %v", waited)
		}
		if s.written.Load()+s.allDropped() != 50*1001 || !strings.Contains(s.log.String(), "did not respond") {
			t.Errorf("%d lines written and %d dropped, with the log:\n%s", s.written.Load(), s.allDropped(), &s.log)
		}
	})
}
