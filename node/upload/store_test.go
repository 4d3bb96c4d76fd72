package upload

import (
	"context"
	"testing"

	"parley/internal/param"
)

func TestConcurrentUploadsShareTheFreeSpace(t *testing.T) {
	free := int64(1000)
	s := NewStore(StoreConfig{Dir: t.TempDir(), Limit: 1 << 20,
		Disk:  func() (int64, int64, error) { return 0, free, nil },
		InUse: func(context.Context) ([]string, error) { return nil, nil }})
	expectRoom := func(when string, room int64) {
		t.Helper()
		if _, err := s.create(t.Context(), room+1); param.KindOf(err) != param.Full {
			t.Fatalf("%s, %d bytes get the error %v, want a full disk", when, room+1, err)
		}
		p, err := s.create(t.Context(), room)
		if err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		p.close()
	}
	first, err := s.create(t.Context(), 800)
	if err != nil {
		t.Fatal(err)
	}
	expectRoom("beside a reservation", 200)
	n, _ := first.Write(make([]byte, 500))
	free -= int64(n)
	expectRoom("beside a half-written file", 200)
	first.close()
	free += int64(n)
	expectRoom("after an aborted upload", 1000)
}
