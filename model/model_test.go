package model

import (
	"math"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
)

func open(t testing.TB, name string) *Model {
	t.Helper()
	m, err := Open("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestConcurrent(t *testing.T) {
	m := open(t, "homes")
	var all sync.WaitGroup
	for g := range 8 {
		all.Go(func() {
			for size := g; size < 2000; size += 8 {
				p, err := m.Predict(Fields{"size": &size, "city": "Bergen", "other": []int{1}})
				if err != nil || math.Abs(float64(p.Value)-float64(80+3*size)) > 0.1 {
					t.Errorf("size %d: %v, %v", size, p, err)
				}
			}
		})
	}
	all.Wait()
}

func TestPredictAll(t *testing.T) {
	for name, draw := range map[string]func(i int) Row{
		"homes": func(i int) Row {
			return []Row{Fields{"size": i, "city": "Oslo"}, Dense{float64(i) / 7, math.NaN()}}[i%2]
		},
		"clicks": func(i int) Row {
			return []Row{Sparse{IDs: []uint64{4, 1}, Values: []float32{1, float32(i) / 700}}, Text("2:0.5"), Sparse{}}[i%3]
		},
	} {
		m := open(t, name)
		var rows []Row
		want := []Prediction{{Class: "kept"}}
		for i := range 700 {
			rows = append(rows, draw(i))
			p, err := m.Predict(rows[i])
			if err != nil {
				t.Fatal(err)
			}
			want = append(want, p)
		}
		if got, err := m.PredictAll(want[:1:1], rows); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: the predictions differ from those of single rows (%v)", name, err)
		}
		rows[600] = Dense{}
		if got, err := m.PredictAll(want[:1:1], rows); len(got) != 1 || err == nil || !strings.HasPrefix(err.Error(), "row 601: ") {
			t.Errorf("%s: %d predictions, and the error %v", name, len(got), err)
		}
	}
}

func TestRefused(t *testing.T) {
	for _, c := range []struct {
		model string
		row   Row
		want  string
	}{
		{"homes", Fields{"size": []int{1}, "city": nil}, `field "size" is a []int`},
		{"homes", Fields{"size": math.Inf(1), "city": nil}, `size "+Inf" is not finite`},
		{"homes", Dense{1}, "size, city"},
		{"homes", Sparse{}, `"size"`},
		{"homes", nil, "nil"},
		{"clicks", Sparse{IDs: []uint64{1}}, "1 ids and 0 values"},
		{"clicks", Sparse{IDs: []uint64{0}, Values: []float32{1}}, "start at 1"},
		{"clicks", Dense{}, "no values"},
		{"news", Text("moon"), "use Transform"},
		{"films", Fields{"viewer": "7"}, "use Recommend"},
	} {
		if _, err := open(t, c.model).Predict(c.row); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v, want %q", c.row, err, c.want)
		}
	}
}

// TestLight: a program that predicts does not carry what trains, or reads from networks.
func TestLight(t *testing.T) {
	imports, err := exec.Command("go", "list", "-deps", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, heavy := range []string{"gorgonia", "gonum", "grpc", "arrow", "parquet", "net/http"} {
		if strings.Contains(string(imports), heavy) {
			t.Errorf("the package needs %s", heavy)
		}
	}
}

func BenchmarkPredict(b *testing.B) {
	for name, row := range map[string]Row{
		"clicks": Sparse{IDs: []uint64{1, 2, 4}, Values: []float32{1, 0.5, 1}},
		"homes":  Fields{"size": 100, "city": "Oslo"},
	} {
		b.Run(name, func(b *testing.B) {
			m := open(b, name)
			b.ReportAllocs()
			for b.Loop() {
				if _, err := m.Predict(row); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestRecommendIncludesSeenItems(t *testing.T) {
	m, err := Open("testdata/films")
	if err != nil {
		t.Fatal(err)
	}
	if all, err := m.Recommend(User{ID: "7", IncludeSeen: true}, 10); err != nil || len(all) != 6 {
		t.Errorf("got %v (%v), want all six films", all, err)
	}
}

func TestRecommendWithRules(t *testing.T) {
	m := open(t, "films")
	check := func(want string) func([]Recommendation, error) {
		return func(list []Recommendation, err error) {
			t.Helper()
			var items []string
			for _, r := range list {
				items = append(items, r.Item)
			}
			if got := strings.Join(items, " "); got != want || err != nil {
				t.Errorf("got %q (%v), want %q", got, err, want)
			}
		}
	}
	both := []string{"Emma", "Tron"}
	check("Tron Emma")(m.Recommend(User{ID: "007", Candidates: both}, 5))
	check("Emma")(m.Recommend(User{ID: "007", Candidates: both, Exclude: []string{"Tron"}}, 5))
	check("Emma")(m.Recommend(User{ID: "007", Candidates: both, NewItems: []string{"Tron"}}, 5))
	check("")(m.Recommend(User{ID: "007", Candidates: []string{}}, 5))
	check("Tron")(m.Recommend(User{ID: "007", Candidates: strings.Fields(strings.Repeat("Tron ", 20_000))}, 5))
	check("Dune Tron")(m.Similar(Item{ID: "Alien"}, 2))
	check("Tron")(m.Similar(Item{ID: "Alien", Exclude: []string{"Dune"}}, 1))
	for _, id := range []string{"", "Jaws"} {
		if list, err := m.Similar(Item{ID: id}, 1); err == nil {
			t.Errorf("the item %q is similar to %v", id, list)
		}
	}
}
