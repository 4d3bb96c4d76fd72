package launch

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/storage/scratch"
	"parley/node"
)

func TestRankOf(t *testing.T) {
	const slurm = "SLURM_JOB_ID=42 SLURM_STEP_ID=0 SLURM_PROCID=2 SLURM_STEP_NUM_TASKS=4 SLURM_STEP_NODELIST=rack[1-2]-n[07-09,11],login "
	const mpi = "OMPI_COMM_WORLD_RANK=1 OMPI_COMM_WORLD_SIZE=3 "
	const batch = "AWS_BATCH_JOB_NUM_NODES=3 AWS_BATCH_JOB_MAIN_NODE_INDEX=2 "
	for _, c := range []struct {
		env   string
		want  Rank
		fault string
	}{
		{env: "RANK=1 WORLD_SIZE=2 MASTER_ADDR=first MASTER_PORT=9", want: Rank{1, 2, "first", "9", "", true}},
		{env: "JOB_COMPLETION_INDEX=1 WORLD_SIZE=2 MASTER_ADDR=[::1]", want: Rank{1, 2, "::1", "7700", "", false}},
		{env: slurm, want: Rank{2, 4, "rack1-n07", "20042", "42.0", false}},
		{env: slurm + "SLURM_STEP_ID=1 SLURM_STEP_NODELIST=a,b[1-3]", want: Rank{2, 4, "a", "23613", "42.1", false}},
		{env: slurm + "RANK=5 WORLD_SIZE=6 MASTER_ADDR=other MASTER_PORT=9", want: Rank{5, 6, "other", "9", "42.0", true}},
		{env: "RANK=1 WORLD_SIZE=4 PET_NNODES=1:2 MASTER_ADDR=a MASTER_PORT=29500 TORCHELASTIC_USE_AGENT_STORE=True",
			want: Rank{1, 4, "a", "24500", "", false}},
		{env: "PET_NODE_RANK=1 PET_NNODES=2 PET_MASTER_ADDR=a PET_MASTER_PORT=9", want: Rank{1, 2, "a", "9", "", true}},
		{env: mpi, want: Rank{1, 3, "", "7700", "", false}},
		{env: mpi + "SLURM_JOB_ID=42", want: Rank{1, 3, "", "20042", "42.0", false}},
		{env: mpi + slurm + "SLURM_STEP_ID=1", want: Rank{1, 3, "", "20042", "42.0", false}},
		{env: batch + "AWS_BATCH_JOB_NODE_INDEX=2", want: Rank{0, 3, "", "7700", "", false}},
		{env: batch + "AWS_BATCH_JOB_NODE_INDEX=0 AWS_BATCH_JOB_MAIN_NODE_PRIVATE_IPV4_ADDRESS=10.0.0.1",
			want: Rank{1, 3, "10.0.0.1", "7700", "", false}},
		{env: "SLURM_JOB_ID=42 SLURM_PROCID=0 SLURM_NTASKS=3", fault: "start it with srun"},
		{env: "RANK=0 WORLD_SIZE=1 MASTER_ADDR=a MASTER_PORT=65535", want: Rank{0, 1, "a", "65535", "", true}},
		{env: batch + "AWS_BATCH_JOB_NODE_INDEX=0 RANK=2", want: Rank{2, 3, "", "7700", "", false}},
		{env: mpi + "MASTER_PORT=65536", fault: "from 1 to 65535"},
		{env: "RANK=0 WORLD_SIZE=0", fault: "WORLD_SIZE=0 is not a number from 1 to 65536"},
		{env: "", fault: "WORLD_SIZE is not set"},
		{env: "WORLD_SIZE=2 MASTER_ADDR=a", fault: "RANK is not set"},
		{env: "RANK=0 WORLD_SIZE=2", fault: "MASTER_ADDR is not set"},
		{env: "RANK=2 WORLD_SIZE=2 MASTER_ADDR=a", fault: "RANK=2 is not a number from 0 to 1"},
		{env: "RANK=0 WORLD_SIZE=two MASTER_ADDR=a", fault: "WORLD_SIZE=two is not a number"},
		{env: "RANK=0 WORLD_SIZE=2 MASTER_ADDR=a:9", fault: "has a port"},
	} {
		env := map[string]string{}
		for variable := range strings.FieldsSeq(c.env) {
			name, value, _ := strings.Cut(variable, "=")
			env[name] = value
		}
		got, err := RankOf(func(name string) string { return env[name] })
		if c.fault == "" && (err != nil || got != c.want) || c.fault != "" && (err == nil || !strings.Contains(err.Error(), c.fault)) {
			t.Errorf("%s: got %#v and %v, want %#v or %q", c.env, got, err, c.want, c.fault)
		}
	}
}

func TestParseHosts(t *testing.T) {
	hosts, err := ParseHosts("a, ann@b.example.com,10.0.0.1:2222,ann@[::1]:22,fd00::1,"+
		"[fe80::1%eth0],r[1-2]n[09-10,7]", nil)
	var got []string
	for _, host := range hosts {
		options, name := destination(host)
		got = append(got, strings.Join(append(options, name), " "))
	}
	want := []string{"a", "ann@b.example.com", "-p 2222 10.0.0.1", "-p 22 ann@::1", "fd00::1", "fe80::1%eth0",
		"r1n09", "r1n10", "r1n7", "r2n09", "r2n10", "r2n7"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
	for _, bad := range []string{"a,,b", "-v", "ann@-v", "-l@a", "a b", "a;b", "$(id)", "`id`", "a'b", `a"b`, "a\nb", "%h",
		"a:port", "a,", ",a", "a[3-1]", "a[1-]", "a[1-3", "a[0-999]b[0-999]"} {
		if hosts, err := ParseHosts(bad, nil); err == nil {
			t.Errorf("%q is taken for %q", bad, hosts)
		}
	}
	file := filepath.Join(t.TempDir(), "hosts")
	for text, fault := range map[string]string{"a\r\n# none\nb c\n": `hosts:3: "b c" is not a host`,
		"# none\n": "lists no host"} {
		os.WriteFile(file, []byte(text), 0o644)
		if _, err := ParseHosts("@"+file, nil); err == nil || !strings.Contains(err.Error(), fault) {
			t.Errorf("%q: got %v, want %q", text, err, fault)
		}
	}
	os.WriteFile(file, []byte("a slots=4 max_slots=8 # MPI\nb[1-2]\na\n"), 0o644)
	var warning string
	hosts, err = ParseHosts("@"+file, func(text string) { warning = text })
	if !slices.Equal(hosts, []string{"a", "b1", "b2", "a"}) || !strings.Contains(warning, "4 nodes in place of 3") {
		t.Errorf("got %q, %v and the warning %q", hosts, err, warning)
	}
}

// TestScratch: a new member removes the directory of one that was killed with its watchdog, but not that of a live one.
func TestScratch(t *testing.T) {
	parent := t.TempDir()
	live, remove, err := newScratch(parent)
	if err != nil {
		t.Fatal(err)
	}
	release, err := node.LockDataDir(live + "-dead")
	if err != nil {
		t.Fatal(err)
	}
	release()
	_, removeNext, err := newScratch(parent)
	if err != nil {
		t.Fatal(err)
	}
	removeNext()
	if left, _ := filepath.Glob(parent + "/*"); !slices.Equal(left, []string{live}) {
		t.Errorf("%q are left, want only %s", left, live)
	}
	remove()
	if left, _ := filepath.Glob(parent + "/*"); len(left) > 0 {
		t.Errorf("%q are left", left)
	}
}

func TestOnlyAbandonedDirectoriesAreRemoved(t *testing.T) {
	parent := t.TempDir()
	for name, age := range map[string]time.Duration{"own-old": 61 * time.Second, "own-new": 0, "other-old": time.Hour} {
		lock := filepath.Join(parent, name, node.LockFile)
		must(t, os.Mkdir(filepath.Dir(lock), 0o755))
		must(t, os.WriteFile(lock, nil, 0o644))
		must(t, os.Chtimes(lock, time.Time{}, time.Now().Add(-age)))
	}
	must(t, os.Mkdir(filepath.Join(parent, "own-without-lock"), 0o755))
	removeAbandoned(parent, "own-")
	same(t, "what is left", entries(parent), []string{"other-old", "own-new", "own-without-lock"})
	startWatchdog(filepath.Join(parent, "own-new"))()
	same(t, "after a watchdog", entries(parent), []string{"other-old", "own-without-lock"})
}

func TestSpareDirectoriesAreMadeOnDemand(t *testing.T) {
	parent := t.TempDir()
	t.Setenv("TMPDIR", parent)
	t.Setenv("HOME", filepath.Join(parent, "missing"))
	same(t, "the user's temporary directory", scratch.TempDir(), parent)
	dirs, remove := spareDirs()
	_, err := dirs[2]()
	wantError(t, err, "missing")
	dirs[0]()
	dir, err := dirs[0]()
	must(t, err)
	same(t, "after two calls", entries(parent), []string{filepath.Base(dir)})
	remove()
	same(t, "what is left", entries(parent), nil)
}

func TestLimitsOfPortsAndRanks(t *testing.T) {
	for text, want := range map[string]Ports{"": {}, "1-2": {1, 2}, "65534-65535": {65534, 65535}} {
		got, err := ParsePorts(text)
		must(t, err)
		same(t, text, got, want)
	}
	for port, want := range map[string]int{"99": 16, "100": 1, "199": 1, "200": 16} {
		same(t, "the choices for port "+port, len(Rank{Port: port, givenPort: true}.ports(Ports{100, 199})), want)
	}
	must(t, Rank{Size: 3}.checkPeer(2, 3))
	wantInvalid(t, Rank{Size: 3}.checkPeer(3, 3), "WORLD_SIZE")
	wantInvalid(t, Rank{Size: 3}.checkPeer(1, 2), "WORLD_SIZE")
	same(t, "the longest list of hosts", len(expand("a[1-65536]")), 65536)
	same(t, "a longer one", len(expand("a[0,1-65536]")), 0)
	file := filepath.Join(t.TempDir(), "hosts")
	_, err := ParseHosts("@"+file, nil)
	wantInvalid(t, err, file)
	must(t, os.WriteFile(file, []byte("a\n"), 0o644))
	_, err = ParseHosts("@"+file, func(warning string) { t.Error(warning) })
	must(t, err)
}
