package custom

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
)

// randomModule returns a model with tables of mixed widths, some of which share a dictionary, and with inputs of all types.
func randomModule(r *rand.Rand) *usermodel.Module {
	m := &usermodel.Module{Encoding: new(usermodel.Encoding)}
	e := m.Encoding
	for d := range 1 + r.IntN(4) {
		dictionary := usermodel.Dictionary{IDs: 1 + r.Int64N(300)}
		for range 1 + r.IntN(2) {
			name := fmt.Sprint("table", len(m.Tables))
			m.Tables = append(m.Tables, usermodel.Table{Name: name, Width: 1 + r.IntN(3), Mean: 1, Spread: 0.5, Padded: r.IntN(2) == 0})
			dictionary.Tables = append(dictionary.Tables, name)
		}
		e.Dictionaries = append(e.Dictionaries, dictionary)
		for range 1 + r.IntN(2) {
			e.Inputs = append(e.Inputs, usermodel.Input{Type: usermodel.ID, Dictionary: d, Length: r.IntN(4)})
		}
	}
	e.Inputs = append(e.Inputs, usermodel.Input{Type: usermodel.Float, Length: r.IntN(4)}, usermodel.Input{Type: usermodel.Integer, Length: r.IntN(4)})
	r.Shuffle(len(e.Inputs), func(a, b int) { e.Inputs[a], e.Inputs[b] = e.Inputs[b], e.Inputs[a] })
	roles := []usermodel.Role{usermodel.Parameter, usermodel.Buffer, usermodel.Frozen}
	for i := range r.IntN(6) {
		shape := []int64{1 + r.Int64N(9), 1 + r.Int64N(9)}[:r.IntN(3)]
		m.Tensors = append(m.Tensors, usermodel.Tensor{Name: fmt.Sprint("tensor", i), Shape: shape, Role: roles[r.IntN(3)]})
	}
	return m
}

func planOf(t *testing.T, m *usermodel.Module, ranges int) *plan.Plan {
	t.Helper()
	const text = "{data: a.csv, model: {kind: custom, torch: model.py:Net}, output: out}"
	j, err := job.Parse("job.yaml", []byte(text), []string{fmt.Sprint("run.ranges=", ranges)})
	if err != nil {
		t.Fatal(err)
	}
	const rows = 1000
	return plan.New(j.WithModule(m, "code"), &plan.Manifest{Rows: rows, Shards: plan.CutShards(rows)})
}

// randomRows returns a block, and the values that it has for each input, as integers.
func randomRows(r *rand.Rand, e *usermodel.Encoding, rows int) (b *batch.Block, values [][]int64) {
	b, values = new(batch.Block), make([][]int64, len(e.Inputs))
	b.Offsets, b.Labels = []uint32{0}, make([]float32, rows)
	word := func(bits uint32) { b.Values = append(b.Values, math.Float32frombits(bits)) }
	for range rows {
		for i, in := range e.Inputs {
			for range in.Elements() {
				var x int64
				switch in.Type {
				case usermodel.Float:
					x = r.Int64N(1000)
					word(math.Float32bits(float32(x)))
				case usermodel.Integer:
					x = int64(r.Uint64())
					word(uint32(x))
					word(uint32(x >> 32))
				case usermodel.ID:
					x = r.Int64N(usermodel.FirstIDRow + e.Dictionaries[in.Dictionary].IDs)
					word(uint32(x))
				}
				values[i] = append(values[i], x)
			}
		}
		b.Offsets = append(b.Offsets, uint32(len(b.Values)))
	}
	return b, values
}

// Looking up a renumbered id in the batch's rows of a table must give what its own id gives in the whole table. The
// servers are simulated by a model in which each key has itself as its value.
func TestBatchSeesTheRowsOfItsIDs(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		m := randomModule(r)
		l := &Learner{plan: planOf(t, m, 1+r.IntN(20)), module: m, keys: newKeyMap(m)}
		block, values := randomRows(r, m.Encoding, 2+r.IntN(50))
		l.Prepare(block)
		b := block.Ready.(*modelBatch)

		var pulled []float32
		for id, offsets := range l.Offsets(block) {
			keys := l.plan.Ranges[id]
			for _, offset := range offsets {
				for k := range keys.Width {
					pulled = append(pulled, float32(int(keys.Lo)+int(offset)*keys.Width+k))
				}
				if int(offset) >= keys.Columns() {
					t.Fatalf("seed %d: the offset %d is outside of %+v", seed, offset, keys)
				}
			}
		}
		tables, rest := l.keys.splitTables(pulled, b)
		if len(rest) > 0 {
			t.Fatalf("seed %d: %d keys too many were pulled", seed, len(rest))
		}

		firstKey, next := map[string]int64{}, int64(0)
		for _, tensor := range kind.ModuleTensors(m) {
			firstKey[tensor.Name] = next
			next += int64(tensor.Elements())
		}
		for i, in := range m.Encoding.Inputs {
			got := b.inputs[i]
			for k, want := range values[i] {
				if in.Type == usermodel.Float && got.Floats[k] != float32(want) || in.Type == usermodel.Integer && got.Integers[k] != want {
					t.Fatalf("seed %d: element %d of input %d is not %d", seed, k, i, want)
				}
				for at, table := range m.Tables {
					if in.Type != usermodel.ID || m.DictionaryOf(table.Name) != in.Dictionary {
						continue
					}
					id, width := got.Integers[k], int64(table.Width)
					if key := firstKey[table.TensorName()] + want*width; tables[at][id*width] != float32(key) || (id == 0) != (want == 0) {
						t.Fatalf("seed %d: the id %d became %d, whose row in %s begins with the key %v, want %d",
							seed, want, id, table.Name, tables[at][id*width], key)
					}
				}
			}
		}
	}
}

func TestSingleRowIsRepeated(t *testing.T) {
	e := &usermodel.Encoding{Inputs: []usermodel.Input{{Type: usermodel.Float, Length: 2}}}
	var b modelBatch
	b.set(e, []float32{1, 2, 3, 4}, []uint32{2})
	if in := b.inputs[0]; !slices.Equal(in.Floats, []float32{3, 4, 3, 4}) || !slices.Equal(in.Shape, []int64{2, 2}) {
		t.Errorf("got %+v", in)
	}
}

// The ranges cover all keys, and none has two kinds of tensors, since a range has one width and one update rule.
func TestRangesFollowTheSections(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		m := randomModule(r)
		p := planOf(t, m, 1+r.IntN(40))
		id, next := param.RangeID(0), param.Key(0)
		for _, s := range kind.Sections(m) {
			for end := next + param.Key(s.Keys()); next < end; id++ {
				keys := p.Ranges[id]
				if keys.Lo != next || keys.Hi <= next || keys.Hi > end || keys.Width != max(1, s.Width) || keys.Len()%keys.Width != 0 {
					t.Fatalf("seed %d: %+v does not fit a section of width %d that has %d to %d left", seed, keys, s.Width, next, end)
				}
				if untrained := slices.Contains(p.UntrainedRanges(), id); untrained != (s.Role != usermodel.Parameter) {
					t.Fatalf("seed %d: a range of the role %s counts as untrained: %t", seed, s.Role, untrained)
				}
				next = keys.Hi
			}
		}
		if int(id) != len(p.Ranges) {
			t.Fatalf("seed %d: %d of %d ranges have keys", seed, id, len(p.Ranges))
		}
	}
}

func TestEveryServerGetsAnEqualShareOfLargeSections(t *testing.T) {
	const servers = 8
	m := &usermodel.Module{
		Tables: []usermodel.Table{{Name: "item", Width: 64}},
		Tensors: []usermodel.Tensor{
			{Name: "weight", Shape: []int64{1000, 1000}, Role: usermodel.Parameter},
			{Name: "mean", Shape: []int64{100}, Role: usermodel.Buffer},
		},
		Encoding: &usermodel.Encoding{
			Inputs:       []usermodel.Input{{Type: usermodel.ID}},
			Dictionaries: []usermodel.Dictionary{{Tables: []string{"item"}, IDs: 3_700_000}},
		},
	}
	byWidth := map[int]int{}
	for _, r := range planOf(t, m, servers).Ranges {
		byWidth[r.Width]++
	}
	if byWidth[64] != 4*servers || byWidth[1] != servers+1 {
		t.Errorf("the table has %d ranges, and the dense tensors have %d", byWidth[64], byWidth[1])
	}
}

func TestTablesStartWithTheSpreadOfTheModule(t *testing.T) {
	const width, ids = 4, 5000
	m := &usermodel.Module{
		Tables:   []usermodel.Table{{Name: "item", Width: width, Mean: 1, Spread: 0.5, Padded: true}},
		Encoding: &usermodel.Encoding{Dictionaries: []usermodel.Dictionary{{Tables: []string{"item"}, IDs: ids}}},
	}
	initialize := Hooks{}.Init(planOf(t, m, 1).Job, nil, 0)
	whole := make([]float32, (usermodel.FirstIDRow+ids)*width)
	initialize(whole, 0)
	if special := whole[:2*width]; !slices.Equal(special, []float32{0, 0, 0, 0, 1, 1, 1, 1}) {
		t.Errorf("the rows of padding and of unseen ids are %v", special)
	}
	var sum, squares float64
	for _, x := range whole[2*width:] {
		sum += float64(x)
		squares += math.Pow(float64(x)-1, 2)
	}
	if mean, spread := sum/(ids*width), math.Sqrt(squares/(ids*width)); math.Abs(mean-1) > 0.02 || math.Abs(spread-0.5) > 0.01 {
		t.Errorf("the mean is %v, and the spread %v", mean, spread)
	}
	part := make([]float32, 100)
	if initialize(part, 6); !slices.Equal(part, whole[6:106]) {
		t.Error("the values depend on where a range begins")
	}
}

func TestUnchangedInfiniteBufferHasNoChange(t *testing.T) {
	infinity := float32(math.Inf(-1))
	values := []float32{infinity, 3, 5}
	if subtractOld(values, []float32{infinity, 1, 5}); !slices.Equal(values, []float32{0, 2, 0}) {
		t.Errorf("the changes are %v", values)
	}
}
