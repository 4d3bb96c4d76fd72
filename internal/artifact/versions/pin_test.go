package versions

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/storage/checkpoint"
)

func TestPins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		open := func(dir string) (checkpoint.Store, error) { return checkpoint.Folder(dir), nil }
		o, _ := Open(t.TempDir()+"/model", open)
		for dir, text := range map[string]string{"versions/1": "a", "versions/2": "b", "versions/3": "c", "model": "b"} {
			_ = o.store.Write(ctx, dir+"/model.json", func(w io.Writer) error {
				_, err := io.WriteString(w, text)
				return err
			})
		}
		for suffix, want := range map[string]int{"": 3, "/model/": 2, "/versions": 3, "/versions/1": 1} {
			got, release := Pin(ctx, o.path+suffix, open)
			release()
			if got != o.path+"/"+nameOf(want) {
				t.Errorf("%q stands for %s, want version %d", suffix, got, want)
			}
		}
		survives := func(n int) bool { return o.removeUnpinned(ctx, n) != nil || o.modelFile(ctx, nameOf(n)) != nil }
		Pin(ctx, o.path+"/versions/2", open)
		if survives(1) || !survives(2) {
			t.Error("only version 2 is pinned")
		}
		time.Sleep(pinLifetime)
		if survives(2) {
			t.Error("the pin has not expired")
		}
	})
}
