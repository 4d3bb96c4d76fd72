package bow

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"parley/internal/param"
)

const (
	banner  = "%%MatrixMarket matrix "
	general = "coordinate real general\n"
)

// spillAfter keeps runs of so many entries in memory, and fails if it gets a longer one.
func spillAfter(entries int) Spill {
	return Spill{Entries: entries, Store: func(run []byte) (io.Reader, error) {
		if len(run) > entries*entryBytes {
			return nil, errors.New("the run is too long")
		}
		return bytes.NewReader(slices.Clone(run)), nil
	}}
}

func convertMatrix(text string, spill Spill) (string, error) {
	m, err := OpenMatrix(strings.NewReader(text), "x")
	if err != nil {
		return "", err
	}
	var out strings.Builder
	m.Spill = spill
	err = printRows(&out, m, nil, "", func(x float64) any { return float32(x) })
	return out.String(), err
}

var matrices = []struct{ text, want string }{
	{general + "%\n4 5 3\n3 1 -1.5E-1\n1 4 2\n1 2 7.25\n", "0 2:7.25 4:2\n0\n0 1:-0.15\n0\n"},
	{general + "1 2 1                    \n1 2 1e-05\n", "0 2:1e-05\n"}, // gensim pads the sizes
	{general + "1 3 5\n1 1 2\n1 2 1\n1 1 3\n1 2 -1\n1 3 0\n", "0 1:5\n"},
	{general + "1 1 3\n1 1 16777216\n1 1 1\n1 1 -16777216\n", "0 1:1\n"},
	{general + "2 4294967295 1\n1 4294967295 1\n", "0 4294967295:1\n0\n"},
	{general + "2 2 0\n", "0\n0\n"},
	{"Coordinate Integer General\r\n\r\n 1 1 1\r\n% note\r\n 1\t1\t+12 \r\n", "0 1:12\n"},
	{"coordinate pattern symmetric\n2 2 2\n1 1\n1 2\n", "0 1:1 2:1\n0 1:1\n"},
	{"array real general\n2 3\n1\n2\n3\n0\n5\n6\n", "0 1:1 2:3 3:5\n0 1:2 3:6\n"},
	{"array real skew-symmetric\n3 3\n1\n2\n3\n", "0 2:-1 3:-2\n0 1:1 3:-3\n0 1:2 2:3\n"},
	{"array real skew-symmetric\n0 0\n", ""},
}

var errorWithLine = regexp.MustCompile(`^x:\d+: `)

func TestMatricesAndAllTheirTruncations(t *testing.T) {
	for _, c := range matrices {
		text := banner + c.text
		if got, err := convertMatrix(text, spillAfter(2)); err != nil || got != c.want {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, c.want)
		}
		for n := range len(text) {
			_, err := convertMatrix(text[:n], spillAfter(2))
			if param.KindOf(err) != param.Invalid || !errorWithLine.MatchString(err.Error()) {
				t.Errorf("%q: %v", text[:n], err)
			}
		}
	}
}

func TestMalformedMatrices(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"coordinate real\n", "x:1: is not the header"},
		{"sparse real general\n", `x:1: unknown layout "sparse"`},
		{"array complex hermitian\n", "x:1: complex matrices"},
		{"array text general\n", `x:1: unknown type of values "text"`},
		{"array real upper\n", `x:1: unknown symmetry "upper"`},
		{"array pattern general\n", "x:1: an array cannot"},
		{"array real symmetric\n2 3\n", "x:2: a matrix of 2 rows and 3 columns"},
		{"array real general\n1 2\n1 2\n", `x:3: value "1 2"`},
		{"array integer general\n1 1\n1.5\n", `x:3: value "1.5" is not an integer`},
		{general + "2 2\n", "x:2: expected the numbers of rows, columns and entries"},
		{general + "1 4294967296 0\n", "x:2: the header declares 1 rows"},
		{general + "2000000000 1 1\n", "x:2: the header declares 2000000000 rows but only 1"},
		{general + "2 3 2\n1 1 1\n", "x:3: ends after 1 entries"},
		{general + "2 3 1\n1 1 1\n2 2 2\n", "x:4: exceeds the 1 entries"},
		{general + "2 3 1\n1 1 1.2", "x:3: ends within a line"},
		{general + "2 3 1\n1 0 1\n", "x:3: rows and columns are numbered from 1"},
		{general + "2 3 1\n3 1 1\n", "x:3: row 3 exceeds"},
		{general + "2 3 1\n1 4 1\n", "x:3: column 4 exceeds"},
		{general + "2 3 1\n1 1\n", "x:3: expected a row, a column and a value"},
		{general + "2 3 1\n1 1 1 1\n", "x:3: expected a row, a column and a value"},
		{general + "2 3 1\n1 1 NaN\n", `x:3: value "NaN" is not a finite`},
		{general + "2 3 1\n1 1 1e39\n", `x:3: value "1e39" is outside`},
		{general + "2 3 2\n2 1 3e38\n2 1 3e38\n", "x: repeated entries of row 2"},
		{"coordinate pattern general\n2 2 1\n1 1 5\n", "x:3: expected a row and a column"},
		{"coordinate real symmetric\n2 2 2\n1 2 5\n2 1 5\n", "x:4: has entries on both sides"},
		{"coordinate real skew-symmetric\n2 2 1\n2 2 5\n", "x:3: the diagonal"},
	} {
		_, err := convertMatrix(banner+c.text, spillAfter(9))
		if param.KindOf(err) != param.Invalid || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%q: got %v, want %s", c.text, err, c.want)
		}
	}
}

// TestMatrixRoundTrip writes random matrices as arrays, and as shuffled entries that each have half of a value.
func TestMatrixRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for n := range 300 {
		symmetry, sign := []string{"general", "symmetric", "skew-symmetric"}[n%3], []float32{0, 1, -1}[n%3]
		rows, columns := 1+r.IntN(12), 1+r.IntN(12)
		if sign != 0 {
			columns = rows
		}
		var dense [12][12]float32
		var halves []string
		array := fmt.Sprintf("array real %s\n%d %d\n", symmetry, rows, columns)
		for j := range columns {
			for i := []int{0, j, j + 1}[n%3]; i < rows; i++ {
				if r.IntN(3) == 0 {
					dense[i][j] = float32(r.NormFloat64())
					half := fmt.Sprintln(i+1, j+1, float64(dense[i][j])/2)
					halves = append(halves, half, half)
				}
				if sign != 0 {
					dense[j][i] = sign * dense[i][j]
				}
				array += fmt.Sprintln(dense[i][j])
			}
		}
		r.Shuffle(len(halves), func(i, j int) { halves[i], halves[j] = halves[j], halves[i] })
		coordinate := fmt.Sprintf("coordinate real %s\n%d %d %d\n", symmetry, rows, columns, len(halves))
		for _, text := range []string{array, coordinate + strings.Join(halves, "")} {
			got, err := convertMatrix(banner+text, spillAfter(1+r.IntN(40)))
			if want := libsvmOf(dense[:rows]); err != nil || got != want {
				t.Fatalf("%sgot %q, %v, want %q", text, got, err, want)
			}
		}
	}
}

func libsvmOf(rows [][12]float32) (text string) {
	for _, row := range rows {
		text += "0"
		for j, x := range row {
			if x != 0 {
				text += fmt.Sprintf(" %d:%v", j+1, x)
			}
		}
		text += "\n"
	}
	return text
}

func TestSumsDoNotDependOnTheOrder(t *testing.T) {
	first, _ := convertMatrix(banner+general+"1 1 3\n1 1 1e20\n1 1 1\n1 1 -1e20\n", spillAfter(9))
	second, err := convertMatrix(banner+general+"1 1 3\n1 1 1e20\n1 1 -1e20\n1 1 1\n", spillAfter(9))
	if err != nil || first != second {
		t.Errorf("%q and %q, %v", first, second, err)
	}
}

func TestSpillErrors(t *testing.T) {
	broken := errors.New("broken disk")
	for _, store := range []func([]byte) (io.Reader, error){
		func([]byte) (io.Reader, error) { return nil, broken },
		func([]byte) (io.Reader, error) { return iotest.ErrReader(broken), nil },
	} {
		if _, err := convertMatrix(banner+matrices[0].text, Spill{2, store}); !errors.Is(err, broken) {
			t.Errorf("got %v", err)
		}
	}
}

// FuzzMatrix checks that a file is refused as invalid, or has the declared rows whether or not it spills.
func FuzzMatrix(f *testing.F) {
	for _, c := range matrices {
		f.Add(banner + c.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		want, err := convertMatrix(text, spillAfter(1<<20))
		if param.KindOf(err) == param.Invalid {
			return
		}
		m, _ := OpenMatrix(strings.NewReader(text), "x")
		got, err := convertMatrix(text, spillAfter(2))
		if err != nil || got != want || int64(strings.Count(got, "\n")) != m.Rows {
			t.Errorf("got %q, %v, want %q with %d rows", got, err, want, m.Rows)
		}
	})
}
