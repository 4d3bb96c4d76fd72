package corpus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/linalg/topk"
	"parley/internal/rows/table"
	"parley/predict"
	"parley/predict/offline"
)

type document struct {
	ID   string `json:"id"`
	Year int    `json:"year"`
	Text string `json:"text"`
}

// library is a corpus in a file, for the model of two topics in model/testdata.
type library struct {
	t         *testing.T
	model     *predict.Model
	path      string
	random    *rand.Rand
	documents []document
	made      int
}

func newLibrary(t *testing.T, name string, documents int) *library {
	l := &library{t: t, model: must(predict.Open("../../model/testdata/news")), path: filepath.Join(t.TempDir(), name),
		random: rand.New(rand.NewPCG(1, 2))}
	for range documents {
		l.documents = append(l.documents, l.draw())
	}
	return l
}

// draw returns a new document. Some have no known term, and the short ones have copies.
func (l *library) draw() document {
	words := strings.Fields("goal hockey ice launch moon orbit rocket team unknown")
	text := "the"
	for range 1 + l.random.IntN(12) {
		text += " " + words[l.random.IntN(len(words))]
	}
	l.made++
	return document{ID: fmt.Sprintf("%06d", l.made), Year: 2000 + l.random.IntN(25), Text: text}
}

func (l *library) readText(text string, old *Snapshot) (*Snapshot, error) {
	if err := os.WriteFile(l.path, []byte(text), 0o644); err != nil {
		l.t.Fatal(err)
	}
	c := l.corpus()
	defer c.Close()
	return c.Snapshot(l.t.Context(), old)
}

func (l *library) corpus() *Corpus {
	return &Corpus{Reader: offline.Reader{Warn: func(string) {}}, Model: l.model.Scorer,
		Input: offline.Input{Path: job.Location(l.path), Keep: []string{"id", "year"}}}
}

func (l *library) read(old *Snapshot) *Snapshot {
	var text strings.Builder
	isCSV := strings.HasSuffix(l.path, ".csv")
	if isCSV {
		text.WriteString("id,year,text\n")
	}
	for _, d := range l.documents {
		if isCSV {
			fmt.Fprintf(&text, "%s,%d,%s\n", d.ID, d.Year, d.Text)
		} else {
			fmt.Fprintf(&text, "%s\n", must(json.Marshal(d)))
		}
	}
	return must(l.readText(text.String(), old))
}

// change inserts, deletes and edits up to n documents each, at random places.
func (l *library) change(n int) {
	somewhere := func() int { return l.random.IntN(len(l.documents)) }
	for range l.random.IntN(n + 1) {
		l.documents = slices.Insert(l.documents, somewhere(), l.draw())
	}
	for range l.random.IntN(n + 1) {
		at := somewhere()
		l.documents = slices.Delete(l.documents, at, at+1)
	}
	for range l.random.IntN(n + 1) {
		l.documents[somewhere()].Text = l.draw().Text
		l.documents[somewhere()].Year++
	}
}

// lacking counts the documents of now that before has no text for.
func lacking(before, now []document) (n int) {
	texts := map[string]int{}
	for _, d := range before {
		texts[d.Text]++
	}
	for _, d := range now {
		if texts[d.Text]--; texts[d.Text] < 0 {
			n++
		}
	}
	return n
}

type shownHit struct {
	Row    int64   `json:"row"`
	Cosine float64 `json:"cosine"`
	ID     string  `json:"id"`
	Year   int     `json:"year"`
}

func hitsOf(t *testing.T, s *Snapshot, query []float64, top int, where string) (hits []shownHit) {
	var filter *Filter
	if where != "" {
		filter = must(s.Filter(where))
	}
	if err := json.Unmarshal(must(s.AppendHits(nil, must(s.Search(t.Context(), query, top, filter)), 1<<30)), &hits); err != nil {
		t.Fatal(err)
	}
	return hits
}

// checkSearch compares a snapshot of the file with an exhaustive search in float64.
func (l *library) checkSearch(s *Snapshot, query []float64) {
	c := l.corpus()
	defer c.Close()
	all := must(c.Search(l.t.Context(), query, len(l.documents)))
	cosines := map[int64]float64{}
	for _, n := range all {
		cosines[n.Row] = n.Cosine
	}
	for where, test := range map[string]func(document) bool{
		"":                              func(document) bool { return true },
		"year >= 2020":                  func(d document) bool { return d.Year >= 2020 },
		"YEAR = 2003 and id < '000300'": func(d document) bool { return d.Year == 2003 && d.ID < "000300" },
		"id in ('000007', '000070')":    func(d document) bool { return d.ID == "000007" || d.ID == "000070" },
		"year is null":                  func(document) bool { return false },
	} {
		want := slices.DeleteFunc(slices.Clone(all), func(n predict.Neighbour) bool { return !test(l.documents[n.Row-1]) })
		got := hitsOf(l.t, s, query, 30, where)
		if len(got) != min(30, len(want)) {
			l.t.Fatalf("where %q: %d hits of %d documents", where, len(got), len(want))
		}
		for rank, hit := range got {
			d := l.documents[hit.Row-1]
			const rounding = 3e-7
			if hit.ID != d.ID || hit.Year != d.Year || !test(d) ||
				math.Abs(hit.Cosine-cosines[hit.Row]) > rounding || math.Abs(hit.Cosine-want[rank].Cosine) > rounding {
				l.t.Fatalf("where %q: hit %d is %+v, in the row of %+v; want %+v", where, rank, hit, d, want[rank])
			}
		}
	}
}

// After any changes a snapshot answers like one that was made from nothing, and the earlier one answers as it did.
func TestSnapshotsFollowChanges(t *testing.T) {
	for _, name := range []string{"corpus.jsonl", "corpus.csv"} {
		l := newLibrary(t, name, 2500)
		s := l.read(nil)
		for _, changes := range []int{0, 1, 30, 30, 1000, 3} {
			query := []float64{l.random.NormFloat64(), l.random.NormFloat64()}
			all := func(s *Snapshot) []shownHit { return hitsOf(t, s, query, math.MaxInt, "") }
			before, old, oldHits := slices.Clone(l.documents), s, all(s)
			l.change(changes)
			s = l.read(old)
			l.checkSearch(s, query)
			if diff := cmp.Diff(all(l.read(nil)), all(s)); diff != "" {
				t.Fatalf("%s after %d changes: %s", name, changes, diff)
			}
			if !slices.Equal(all(old), oldHits) {
				t.Fatalf("%s: the earlier snapshot has changed", name)
			}
			added, removed := lacking(before, l.documents), lacking(l.documents, before)
			if s.Transformed != added || s.Removed != removed {
				t.Errorf("%s: %d documents were transformed and %d removed, want %d and %d", name, s.Transformed, s.Removed, added, removed)
			}
		}
	}
}

func TestMatchRowsPairsCopiesInOrder(t *testing.T) {
	a, b, c := datashard.RowKey{Lo: 1}, datashard.RowKey{Hi: 1, Lo: 1}, datashard.RowKey{Lo: 2} // a and b share a chain
	moved, added := matchRows([]datashard.RowKey{a, b, a, c, a}, []datashard.RowKey{b, a, b, a})
	if !slices.Equal(moved, []uint32{1, 0, 3, topk.None, topk.None}) || !slices.Equal(added, []uint32{2}) {
		t.Errorf("moved %v, added %v", moved, added)
	}
}

// With 1% of the documents replaced again and again, the unused slots and the copies stay a small share.
func TestChurnTakesBoundedMemory(t *testing.T) {
	const dim, documents = 1 << 10, 40_000 // with long vectors, blocks have few documents
	random, vector := rand.New(rand.NewPCG(1, 2)), make([]float64, dim)
	add := func(b *blockBuilder, row uint32) {
		vector[0], vector[1] = float64(row), documents
		b.add(row, vector)
	}
	b := newBlockBuilder(dim, 0)
	for row := range uint32(documents) {
		add(b, row)
	}
	parts := b.finish()
	for round := range 25 {
		b, moved := newBlockBuilder(dim, 0), make([]uint32, documents)
		for row := range uint32(documents) {
			moved[row] = row
			if random.IntN(100) == 0 {
				moved[row] = topk.None
				add(b, row)
			}
		}
		b.reuse(parts, moved)
		slots := map[*topk.Block]int{}
		for _, p := range slices.Concat(parts, b.finish()) {
			slots[p.Block] = topk.Slots(len(p.Items))
		}
		total := 0
		for _, n := range slots {
			total += n
		}
		if total > documents*6/5 {
			t.Fatalf("round %d: two snapshots have %d slots for %d documents", round, total, documents)
		}
		parts = b.finish()
	}
	found, got := 0, make([]float32, dim)
	for _, p := range parts {
		for i, row := range p.Items {
			if row == topk.None {
				continue
			}
			found++
			if p.Block.Vector(got, i); math.Round(float64(documents*got[0]/got[1])) != float64(row) {
				t.Fatalf("row %d has the vector of row %v", row, documents*got[0]/got[1])
			}
		}
	}
	if found != documents {
		t.Errorf("%d of %d documents are left", found, documents)
	}
}

func TestLargeCorpusIsOnDisk(t *testing.T) {
	defer func(limit func() int64) { predict.MemoryLimit = limit }(predict.MemoryLimit)
	l := newLibrary(t, "corpus.jsonl", 500)
	predict.MemoryLimit = func() int64 { return 3000 }
	if !newBlockBuilder(l.model.Dim, 500).onDisk {
		t.Fatal("the vectors would be in memory")
	}
	s := l.read(nil)
	l.change(100)
	l.checkSearch(l.read(s), []float64{1, -1})
}

func TestFilterErrors(t *testing.T) {
	l := newLibrary(t, "corpus.csv", 0)
	s := must(l.readText("id,year,text\na,2001,hockey\nb,NA,hockey ice\nc,soon,moon\n", nil))
	search := func(ctx context.Context, where string, top int) ([]Hit, error) {
		filter, err := s.Filter(where)
		if err != nil {
			return nil, err
		}
		hockey := make([]float32, 2)
		s.index.Parts()[0].Block.Vector(hockey, 0)
		return s.Search(ctx, []float64{float64(hockey[0]), float64(hockey[1])}, top, filter)
	}
	for where, want := range map[string]string{
		"year >":      "where: character 7, the end: expected a number",
		"text = 'a'":  `where: the column "text" is not kept: use one of id, year, or add it to --keep`,
		"year > 2000": `where: row 3 of the corpus: year "soon" is not a number, as the condition needs: correct it, or leave`,
	} {
		if _, err := search(t.Context(), where, 2); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", where, err, want)
		}
	}
	if hits, err := search(t.Context(), "year > 2000", 1); err != nil || len(hits) != 1 {
		t.Errorf("a cell that the answer does not depend on: got %v, %v", hits, err)
	}
	if hits, err := search(t.Context(), "year is null", 3); err != nil || len(hits) != 1 || hits[0].Item != 1 {
		t.Errorf("NA in a csv file: got %v, %v", hits, err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := search(ended, "year is null", 3); !errors.Is(err, context.Canceled) {
		t.Errorf("after the request has ended: got %v", err)
	}
}

// Remembered verdicts are those of an evaluation, for cells of each kind and for more values than there are slots.
func TestFilterRemembersVerdicts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s := &Snapshot{Columns: []string{"a", "b", "c"}}
	for batch := range 100 {
		columns := []table.Column{{}, {Kind: table.Kind(batch % 2)}, {Kind: table.Time}}
		for range offline.BatchRows {
			for i := range columns {
				switch c, n := &columns[i], random.IntN(50); {
				case n == 0:
					c.AddMissing()
				case c.Kind == table.Number:
					c.AddNumber(float64(n))
				case c.Kind == table.Time:
					c.AddTime(int64(n) * 86_400e9)
				default:
					c.AddText([]byte(strings.TrimPrefix(fmt.Sprint(n), "7")))
				}
			}
		}
		s.cells = append(s.cells, table.Batch{Rows: offline.BatchRows, Columns: columns})
	}
	for _, where := range []string{"a is null", "a = '' or b = 3", "a < 20 and b > 20 or c < '1970-01-10'"} {
		remembering, plain := must(s.Filter(where)), must(s.Filter(where))
		admits := remembering.admitter(t.Context())
		for row := range uint32(100 * offline.BatchRows) {
			if want, err := plain.matches(row); admits(row) != (want || err != nil) {
				t.Fatalf("%s: row %d is %t, %v, but not to the search", where, row, want, err)
			}
		}
	}
}

// A broken row must not pass for an unchanged document without text.
func TestBadRowIsAnError(t *testing.T) {
	const empty = `{"id": "a", "year": 1, "text": null}` + "\n"
	const good = `{"id": "b", "year": 2, "text": "moon"}` + "\n"
	l := newLibrary(t, "corpus.jsonl", 0)
	s := must(l.readText(good+empty, nil))
	if _, err := l.readText(good+`{"id": "a", "ye`+"\n", s); err == nil || !strings.Contains(err.Error(), "corpus.jsonl:2:") {
		t.Errorf("got %v", err)
	}
}

func TestKeptTextStaysText(t *testing.T) {
	l := newLibrary(t, "corpus.jsonl", 0)
	s := must(l.readText(`{"id": "7\"},{\n", "year": null, "text": "moon"}`+"\n"+`{"id": "8", "year": 1.50, "text": "moon"}`+"\n", nil))
	got := string(must(s.AppendHits(nil, []Hit{{Item: 0, Score: 1.0000001}, {Item: 1, Score: -0.25}}, 1<<30)))
	if want := `[{"row":1,"cosine":1,"id":"7\"},{\n","year":null},{"row":2,"cosine":-0.25,"id":"8","year":1.50}]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The bound is a value of the column, as its hits show it.
func TestFilterOnFloat32(t *testing.T) {
	type row struct {
		ID   string  `parquet:"id"`
		Year float32 `parquet:"year"`
		Text string  `parquet:"text"`
	}
	var file strings.Builder
	if err := parquet.Write(&file, []row{{"199", 4.1, "moon"}, {"3", 4, "moon"}}); err != nil {
		t.Fatal(err)
	}
	s := must(newLibrary(t, "corpus.parquet", 0).readText(file.String(), nil))
	for _, where := range []string{"year >= 4.1", "YEAR in (4.1, 5)", "id <= '20'"} {
		hits, err := s.Search(t.Context(), []float64{1, 1}, 2, must(s.Filter(where)))
		if err != nil || len(hits) != 1 || hits[0].Item != 0 {
			t.Errorf("%s: got %v, %v", where, hits, err)
		}
	}
}
