package stage

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/postgres/postgrestest"
	"parley/internal/job"
)

// BenchmarkPostgres reads a million rows of 10 columns, and lets psql copy them as csv.
func BenchmarkPostgres(b *testing.B) {
	address, stop, err := postgrestest.Start()
	if err != nil {
		b.Fatal(err)
	}
	defer stop()
	if address == "" {
		b.Skip(postgrestest.Missing)
	}
	conn, err := pgconn.Connect(b.Context(), address)
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close(b.Context())
	if _, err := conn.Exec(b.Context(), `create table big as select n as id, (n % 80)::int as age, n % 1000 * 0.25::float8 as price,
		(n * 7919 % 100000 / 100.0)::numeric(10, 2) as amount, 'city ' || n % 500 as city, date '2020-01-01' + (n % 1000)::int as day,
		timestamp '2020-01-01' + n * interval '1 second' as at, n % 3 = 0 as vip, 'a note of some words ' || n as note, (n % 2)::int as bought
		from generate_series(1::bigint, 1000000) n`).ReadAll(); err != nil {
		b.Fatal(err)
	}
	to := filepath.Join(b.TempDir(), "rows")
	b.Run("parley", func(b *testing.B) {
		for b.Loop() {
			f, err := NewOutputDir(to, true, 0o600)
			if err == nil {
				_, err = Write(b.Context(), store.Request{URL: job.Location(address), Table: "big", Parts: 4}, f, nil)
			}
			if err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("psql", func(b *testing.B) {
		for b.Loop() {
			if out, err := exec.CommandContext(b.Context(), "psql", address, "-c", `\copy big to `+to+`.csv csv`).CombinedOutput(); err != nil {
				b.Fatalf("%v: %s", err, out)
			}
		}
	})
}
