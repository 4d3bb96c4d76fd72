package dial

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestLookupErrors(t *testing.T) {
	r := serveNames(t, map[string]string{"broken.test.": ""})
	_, err := r.Resolve(t.Context(), "typo.test.")
	if !errors.Is(err, ErrNoSuchName) || err.Error() != "cannot resolve typo.test.: no such name" {
		t.Errorf("an unknown name: %v", err)
	}
	_, err = r.Resolve(t.Context(), "broken.test.")
	if !errors.Is(err, ErrNoNameServer) {
		t.Errorf("a failing name server: %v", err)
	}
}

// scriptedDNS answers after a delay, under the fake clock of synctest.
type scriptedDNS struct {
	mu      sync.Mutex
	delay   time.Duration
	ips     string
	err     error
	lookups int
}

func (s *scriptedDNS) set(delay time.Duration, ips string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = delay
	s.ips = ips
	s.err = err
}

func (s *scriptedDNS) lookup(ctx context.Context, _, _ string) ([]netip.Addr, error) {
	s.mu.Lock()
	s.lookups++
	done := time.After(s.delay)
	s.mu.Unlock()
	select {
	case <-done:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return parseIPs(s.ips), s.err
}

// expect resolves a name, and checks the addresses or the error, and how long that takes.
func expect(ctx context.Context, t *testing.T, r *Resolver, want string, wantTime time.Duration) {
	t.Helper()
	began := time.Now()
	ips, err := r.Resolve(ctx, "head")
	got := fmt.Sprint(ips)
	if err != nil {
		got = err.Error()
	}
	if took := time.Since(began); got != want || took != wantTime {
		t.Errorf("got %s after %v, want %s after %v", got, took, want, wantTime)
	}
}

func TestLookupOutlivesItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dns := &scriptedDNS{delay: 20 * time.Second, ips: "10.0.0.1"}
		r := NewResolver(dns.lookup)
		hurried, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		expect(hurried, t, r, "cannot resolve head: no name server has answered yet", 2*time.Second)
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() { expect(t.Context(), t, r, "[10.0.0.1]", 18*time.Second) })
		}
		callers.Wait()
		expect(hurried, t, r, "[10.0.0.1]", 0)
		if dns.lookups != 1 {
			t.Errorf("%d lookups, want one that all share", dns.lookups)
		}
	})
}

func TestLookupEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dns := &scriptedDNS{delay: time.Hour}
		r := NewResolver(dns.lookup)
		expect(t.Context(), t, r, "cannot resolve head: no name server answers", lookupTimeout)
		expect(t.Context(), t, r, "cannot resolve head: no name server answers", 0)
		dns.set(0, "10.0.0.1", nil)
		time.Sleep(reuseFor)
		expect(t.Context(), t, r, "[10.0.0.1]", 0)
	})
}

// TestLastGoodAnswer follows a name through a change of its address, an outage of the name servers, and its removal.
func TestLastGoodAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const healthy = 30 * time.Millisecond
		ctx := t.Context()
		dns := &scriptedDNS{delay: healthy, ips: "10.0.0.1"}
		r := NewResolver(dns.lookup)
		var log strings.Builder
		r.SetLogger(slog.New(slog.NewTextHandler(&log, nil)))
		expect(ctx, t, r, "[10.0.0.1]", healthy)

		dns.set(healthy, "10.0.0.2", nil)
		time.Sleep(reuseFor)
		expect(ctx, t, r, "[10.0.0.2]", healthy)

		dns.set(10*time.Second, "", &net.DNSError{IsTimeout: true})
		time.Sleep(reuseFor)
		expect(ctx, t, r, "[10.0.0.2]", answerGrace)
		for range 30 {
			time.Sleep(time.Second)
			expect(ctx, t, r, "[10.0.0.2]", 0)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if strings.Count(log.String(), "level=WARN") != 1 || !strings.Contains(log.String(), "no name server answers") {
			t.Errorf("want one warning of the outage:\n%s", &log)
		}

		dns.set(5*time.Second, "10.0.0.3", nil)
		expect(ctx, t, r, "[10.0.0.2]", 0)
		time.Sleep(5*time.Second + healthy)
		expect(ctx, t, r, "[10.0.0.3]", 0)

		dns.set(healthy, "", &net.DNSError{IsNotFound: true})
		time.Sleep(reuseFor)
		r.Prefetch("head:7700")
		time.Sleep(2 * healthy)
		expect(ctx, t, r, "cannot resolve head: no such name", 0)
	})
}

// TestOwnName checks that Debian's line for the machine's name also leads to a node that listens on the network only.
func TestOwnName(t *testing.T) {
	r := serveNames(t, map[string]string{"debian.test.": "127.0.1.1", "other.test.": "127.0.0.2"})
	want := []string{"127.0.1.1:7700"}
	for _, ip := range OwnAddresses() {
		want = append(want, netip.AddrPortFrom(ip, 7700).String())
	}
	for address, want := range map[string][]string{"debian.test.:7700": want, "other.test.:7700": {"127.0.0.2:7700"}} {
		got, err := r.Addresses(t.Context(), address)
		if !slices.Equal(got, want) {
			t.Errorf("%s stands for %v, with the error %v; want %v", address, got, err, want)
		}
	}
}

// TestFirst checks when each address is tried, and that a second success is released.
func TestFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var mu sync.Mutex
		started := map[string]time.Duration{}
		try := func(ctx context.Context, address string) (string, error) {
			mu.Lock()
			started[address] = time.Since(began)
			mu.Unlock()
			switch address {
			case "refuses":
				return "", errors.New("refused")
			case "late":
				<-ctx.Done()
			}
			return address, nil
		}
		var discarded []string
		discard := func(spare string) { discarded = append(discarded, spare) }
		got, err := First(t.Context(), []string{"refuses", "late", "live", "spare"}, try, discard)
		want := map[string]time.Duration{"refuses": 0, "late": 0, "live": headStart}
		if got != "live" || fmt.Sprint(started) != fmt.Sprint(want) || !slices.Equal(discarded, []string{"late"}) {
			t.Errorf("got %q and %v; started %v; discarded %v", got, err, started, discarded)
		}

		began = time.Now()
		got, _ = First(t.Context(), append(slices.Repeat([]string{"late"}, 200), "live"), try, discard)
		if took := time.Since(began); got != "live" || took > allStartedWithin {
			t.Errorf("among many addresses: got %q after %v", got, took)
		}
	})
}
