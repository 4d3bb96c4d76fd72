package datashard

// This file has a seeded table for a user's model in three formats, and a naive encoder of its rows.

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
)

type visit struct {
	User    *string   `parquet:"user,dict" json:"user"`
	Item    uint64    `parquet:"item" json:"item"`
	History []uint64  `parquet:"history,list" json:"history"`
	Tags    []string  `parquet:"tags,list" json:"tags"`
	Steps   []int64   `parquet:"steps,list" json:"steps"`
	Count   int64     `parquet:"count" json:"count"`
	Price   *float32  `parquet:"price" json:"price"`
	Age     *float64  `parquet:"age" json:"age"`
	X       []float32 `parquet:"x,list" json:"x"`
	Pair    []int32   `parquet:"pair,list" json:"pair"`
	Flag    bool      `parquet:"flag" json:"flag"`
	Label   int32     `parquet:"label,dict" json:"label"`
	Y       string    `parquet:"y" json:"y"`
}

const historyLength, tagsLength, stepsLength = 4, 2, 3

func visitSpec() fitting.Spec {
	m := &fitting.ModuleSpec{
		Tables:  map[string]job.ColumnNames{"user": {"user"}, "item": {"history", "item"}, "bias": {"item"}, "tag": {"tags"}},
		Lengths: map[string]int{"history": historyLength, "tags": tagsLength, "steps": stepsLength},
	}
	for _, name := range strings.Fields("user item history tags steps count price age x pair flag label") {
		m.Arguments = append(m.Arguments, usermodel.Argument{Name: name, LossOnly: name == "label" || name == "pair"})
	}
	m.Arguments = append(m.Arguments, usermodel.Argument{Name: "mask", Optional: true})
	return fitting.Spec{Rules: feature.Rules, Module: m, Features: []job.Feature{{Numeric: "age"}}, FitsTrainingRows: true}
}

func visits(seed uint64, n int) (rows []visit) {
	g := rand.New(rand.NewPCG(seed, 5))
	item := func() uint64 {
		return []uint64{0, 1 << 53, math.MaxUint64 - uint64(n)}[g.IntN(3)] + g.Uint64N(uint64(n/4))
	}
	tags := []string{"a|b", `say "x"`, "it's", `back\slash`, "é, ]", "17", "null", "line\nbreak"}
	for range n {
		v := visit{Item: item(), Count: int64(g.Uint64()) >> g.IntN(64), Flag: g.IntN(2) == 0, Label: g.Int32N(3), Y: "text",
			X: []float32{g.Float32(), 0, float32(g.IntN(9))}, Pair: []int32{-g.Int32N(9), g.Int32()}}
		if g.IntN(10) > 0 {
			v.User = new(fmt.Sprint("u", g.IntN(40)))
			v.Price = new([]float32{g.Float32(), 3, 1e-44, math.MaxFloat32}[g.IntN(4)])
			v.Age = new(float64(g.IntN(80)) + 0.5)
		}
		for range g.IntN(7) {
			v.History = append(v.History, item())
		}
		for range g.IntN(4) {
			v.Tags = append(v.Tags, tags[g.IntN(len(tags))])
			v.Steps = append(v.Steps, int64(g.Uint64())>>g.IntN(64), 0)
		}
		rows = append(rows, v)
	}
	return rows
}

// visitFiles writes rows to a directory, so many to a file.
func visitFiles(t testing.TB, format string, rows []visit, each int) string {
	var files []string
	for some := range slices.Chunk(rows, each) {
		var out bytes.Buffer
		switch format {
		case "parquet":
			_ = parquet.Write(&out, some)
		case "jsonl":
			for _, v := range some {
				_ = json.NewEncoder(&out).Encode(v)
			}
		default:
			_ = csv.NewWriter(&out).WriteAll(visitCells(some))
		}
		files = append(files, fmt.Sprintf("%04d.%s", len(files), format), out.String())
	}
	return write(t, files...)
}

func visitCells(rows []visit) [][]string {
	all := [][]string{strings.Fields("user item history tags steps count price age x pair flag label y")}
	for _, v := range rows {
		var cells []string
		for _, value := range []any{v.User, v.Item, v.History, v.Tags, v.Steps, v.Count, v.Price, v.Age, v.X, v.Pair, v.Flag, v.Label, v.Y} {
			text := string(panics.Must(json.Marshal(value)))
			if text == "null" {
				text = ""
			}
			cells = append(cells, strings.Trim(text, `"`))
		}
		cells[2] = fmt.Sprint(v.History) // as NumPy writes it
		all = append(all, cells)
	}
	return all
}

// naiveEncoder has the dictionaries and the standardization of some training rows.
type naiveEncoder struct {
	items, tags, users []string
	mean, deviation    float64
}

func lastOf[T any](list []T, n int) (ids []string) {
	for _, x := range list[max(0, len(list)-n):] {
		ids = append(ids, fmt.Sprint(x))
	}
	return ids
}

func (v *visit) user() []string {
	if v.User == nil {
		return nil
	}
	return []string{*v.User}
}

func fitNaively(rows []visit, spec fitting.Spec) *naiveEncoder {
	var items, tags, users []string
	var n, sum, squares float64
	for i, v := range rows {
		if plan.HeldOut(int64(i), spec.Holdout, 0) {
			continue
		}
		items = append(append(items, fmt.Sprint(v.Item)), lastOf(v.History, historyLength)...)
		tags = append(tags, lastOf(v.Tags, tagsLength)...)
		users = append(users, v.user()...)
		if v.Age != nil {
			n++
			sum += *v.Age
			squares += *v.Age * *v.Age
		}
	}
	frequent := func(ids []string) []string {
		counts := map[string]int64{}
		for _, id := range ids {
			counts[id]++
		}
		slices.Sort(ids)
		return slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return counts[id] < spec.MinCount })
	}
	return &naiveEncoder{frequent(items), frequent(tags), frequent(users), sum / n, math.Sqrt(squares/n - sum*sum/n/n)}
}

// encode returns the words of a row. Those that only the loss needs are 0 unless it is labeled.
func (e *naiveEncoder) encode(v visit, labeled bool) (words []uint32) {
	ids := func(known, ids []string, length int) {
		words = append(words, make([]uint32, length-len(ids))...)
		for _, id := range ids {
			if at, found := slices.BinarySearch(known, id); found {
				words = append(words, uint32(at+2))
			} else {
				words = append(words, 1)
			}
		}
	}
	integers := func(all ...int64) {
		for _, x := range all {
			words = append(words, uint32(x), uint32(x>>32))
		}
	}
	floats := func(all ...float32) {
		for _, x := range all {
			words = append(words, math.Float32bits(x))
		}
	}
	ids(e.users, v.user(), 1)
	ids(e.items, []string{fmt.Sprint(v.Item)}, 1)
	ids(e.items, lastOf(v.History, historyLength), historyLength)
	ids(e.tags, lastOf(v.Tags, tagsLength), tagsLength)
	integers(append(make([]int64, stepsLength), v.Steps...)[len(v.Steps):]...)
	integers(v.Count)
	if v.Price == nil {
		words = append(words, 0x7FC00000, 0)
	} else {
		floats(*v.Price, float32((*v.Age-e.mean)/e.deviation))
	}
	floats(v.X...)
	if !labeled {
		v.Pair, v.Label = []int32{0, 0}, 0
	}
	integers(int64(v.Pair[0]), int64(v.Pair[1]))
	floats(map[bool]float32{true: 1}[v.Flag])
	integers(int64(v.Label))
	return words
}

// wordsOf returns the words of each row of some shards.
func wordsOf(t *testing.T, shards ...*batch.CSR) (rows [][]uint32) {
	t.Helper()
	for _, s := range shards {
		for row := range s.Rows() {
			var words []uint32
			for at := s.Offsets[row]; at < s.Offsets[row+1]; at++ {
				if int(s.Columns[at]) != len(words) || s.Labels[row] != 0 {
					t.Fatalf("word %d is in column %d, and the label is %v", len(words), s.Columns[at], s.Labels[row])
				}
				words = append(words, math.Float32bits(s.Values[at]))
			}
			rows = append(rows, words)
		}
	}
	return rows
}

func (e *naiveEncoder) check(t *testing.T, what string, rows []visit, labeled bool, shards []*batch.CSR) {
	t.Helper()
	got := wordsOf(t, shards...)
	if len(got) != len(rows) {
		t.Fatalf("%s: %d rows instead of %d", what, len(got), len(rows))
	}
	for i, v := range rows {
		if want := e.encode(v, labeled); !slices.Equal(got[i], want) {
			t.Fatalf("%s: row %d, %+v, has the words\n%x, want\n%x", what, i, v, got[i], want)
		}
	}
}
