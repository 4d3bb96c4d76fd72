package process

import (
	"bytes"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/model"
)

type listedRow struct {
	Y     bool               `parquet:"y"`
	Photo []float32          `parquet:"photo,optional,list"`
	Tags  []string           `parquet:"tags,list"`
	Owner struct{ ID int32 } `parquet:"owner"`
}

func listedFile(t *testing.T, rows ...listedRow) string {
	var out bytes.Buffer
	if err := parquet.Write(&out, rows); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// TestVectorsAndTags follows a table with lists from the draft to the reports, and to all ways of predicting.
func TestVectorsAndTags(t *testing.T) {
	p, r := newPlace(t), rand.New(rand.NewPCG(1, 2))
	rows := make([]listedRow, 300)
	for i := range rows {
		photo := []float32{r.Float32(), r.Float32(), r.Float32()}
		rows[i] = listedRow{Y: photo[2]+float32(i%3)/4 > 2*r.Float32(), Photo: photo,
			Tags: []string{"sea view", "pool"}[:i%3]}
	}
	rows[5].Photo = nil
	p.write("a.parquet", listedFile(t, rows...))
	p.ok(strings.Fields("train a.parquet --label y --model logistic --ignore owner output=linear")...)
	p.ok(strings.Fields("train a.parquet --label y --model gbdt model.trees=3 output=trees")...)
	p.ok(strings.Fields("train a.parquet --label y model.init=linear output=later")...)
	for _, line := range []string{"data profile a.parquet", "data profile a.parquet --label y --job", "model show linear",
		"model show trees", "evaluate linear a.parquet --importance --json", "predict linear a.parquet --explain 3",
		"predict trees a.parquet --explain 3", "predict later a.parquet --explain 3"} {
		if out := p.ok(strings.Fields(line)...); !strings.Contains(out, "photo") || strings.Contains(out, "photo.2") {
			t.Errorf("%s does not show the vector as one feature:\n%.2000s", line, out)
		}
	}

	for i := range 100 {
		rows[i].Photo = make([]float32, 5)
	}
	p.write("mixed.parquet", listedFile(t, rows...))
	p.says(t, 2, "has length 5 instead of 3", "train mixed.parquet --label y --model logistic")
	p.ok(strings.Fields("train mixed.parquet --label y --model logistic --ignore photo")...)

	server := p.serve("linear")
	m, err := model.Open(p.path("linear"))
	if err != nil {
		t.Fatal(err)
	}
	for text, photo := range map[string][]float32{"[0.5,0.25,1]": {0.5, 0.25, 1}, "null": nil, "[1,2,3,4]": {1, 2, 3, 4}} {
		tags := []string{"sea view", "pool"}
		line := `{"tags":["sea view","p\u006fol"],"photo":` + text + "}\n"
		file := listedFile(t, listedRow{Photo: photo, Tags: tags})
		p.write("p.jsonl", line)
		p.write("p.parquet", file)
		got, err := m.Predict(model.Fields{"photo": photo, "tags": tags})
		want, code, status := strconv.FormatFloat(float64(got.Value), 'g', -1, 32), 0, 200
		if len(photo) == 4 {
			want, code, status = "has length 4 instead of 3", 2, 400
		}
		if (err != nil) != (code != 0) || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
		for _, name := range []string{"p.jsonl", "p.parquet"} {
			o := p.run("predict", "linear", name)
			if o.code != code || !strings.Contains(o.stdout+o.stderr, want) || strings.Contains(o.stderr, "photo.") {
				t.Errorf("%s in %s: %+v, want %s", text, name, o, want)
			}
		}
		for contentType, body := range map[string]string{"application/jsonlines": line, "application/x-parquet": file} {
			if answer := invoke(t, server, status, body, "Content-Type", contentType); !strings.Contains(answer, want) {
				t.Errorf("%s as %s: %s, want %s", text, contentType, answer, want)
			}
		}
	}
}
