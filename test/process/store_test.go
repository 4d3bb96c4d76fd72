package process

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"parley/datashard/connector/store/postgres/postgrestest"
)

// TestPostgres: a job on a table gives the model of a job on the same rows as a file, and nothing
// that it writes or says has the password.
func TestPostgres(t *testing.T) {
	longTest(t)
	address, stop, err := postgrestest.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	if address == "" {
		t.Skip(postgrestest.Missing)
	}
	c, err := pgconn.Connect(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	if _, err := c.Exec(t.Context(), `create table orders as select i as id, (i * 7919 % 1000) / 8.0::float8 as price, 'town ' || i % 5 as town, date '2024-01-01' + i % 400 as day,
		case when i % 9 = 0 then null else i % 50 end as age, (i * 7919 % 1000 + 200 * (i % 5) > 900)::int as bought from generate_series(1, 3000) i order by i * 31 % 3001`).ReadAll(); err != nil {
		t.Fatal(err)
	}
	p := newPlace(t)
	p.ok("data", "convert", address, "rows.parquet", "--table", "orders", "--order", "id")
	p.write("file.yaml", "data: {train: rows.parquet, label: bought}\nmodel: logistic\noutput: file\n")
	p.write("table.yaml", "data: {train: {path: '"+address+"', table: orders, order: id}, label: bought}\nmodel: logistic\noutput: table\n")
	p.ok("train", "file.yaml")
	said := p.run("train", "table.yaml")
	if said.code != exitDone {
		t.Fatalf("exit code %d: %s", said.code, said.stderr)
	}
	if file, table := p.report("file"), p.report("table"); file.ModelSHA256 != table.ModelSHA256 || file.DataSHA256 != table.DataSHA256 || file.Rows != 3000 {
		t.Errorf("the model of the file is %s, that of the table %s", file.ModelSHA256, table.ModelSHA256)
	}
	for _, name := range strings.Fields(p.list(p.path("table"))) {
		if strings.HasSuffix(name, ".json") || strings.HasSuffix(name, ".jsonl") {
			said.stdout += p.read(strings.TrimPrefix(name, p.dir))
		}
	}
	if strings.Contains(said.stdout+said.stderr, "secret") || !strings.Contains(said.stdout, "part-00000.parquet") && !strings.Contains(said.stdout, "stage/") {
		t.Errorf("the password is in what was written or said:\n%s%s", said.stdout, said.stderr)
	}
	p.refused(exitUsage, "data.train: "+strings.Replace(address, "parley:secret@", "", 1)+`: there is no table "order"; the tables are orders`, "train", "table.yaml", "data.train.table=order", "output=none")

	database := strings.Replace(address, "parley:secret@", "", 1)
	limits := []string{"--data-roots", database[:strings.IndexByte(database+"?", '?')], "--outputs", p.path("kept")}
	first := startNode(t, limits...)
	second := startNode(t, append(limits, "--roles", "trainer", "--join", first.Bind)...) // reads what the first has written
	p.ok("train", "table.yaml", "output=cluster", "data.stage=kept/stage", "--cluster", second.Bind)
	if one, cluster := p.report("table"), p.report("cluster"); one.ModelSHA256 != cluster.ModelSHA256 {
		t.Errorf("the model of a cluster is %s, that of one process %s", cluster.ModelSHA256, one.ModelSHA256)
	}
}
