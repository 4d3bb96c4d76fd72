package postgres

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"parley/datashard/connector/store/postgres/postgrestest"
)

// server is the address of the server for these tests, or "" if there is none.
var server string

func TestMain(m *testing.M) { os.Exit(runWith(m)) }

func runWith(m *testing.M) int {
	flag.Parse() // Start needs -short
	address, stop, err := postgrestest.Start()
	if err != nil {
		fmt.Fprintln(os.Stderr, "PostgreSQL does not start:", err)
		return 1
	}
	defer stop()
	server = address
	return m.Run()
}

// do runs SQL on the server.
func do(t testing.TB, sql string) {
	t.Helper()
	if server == "" {
		t.Skip(postgrestest.Missing)
	}
	conn, err := pgconn.Connect(t.Context(), server)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), sql).ReadAll(); err != nil {
		t.Fatal(err)
	}
}
