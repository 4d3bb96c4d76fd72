package decode

import (
	"encoding/csv"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"parley/predict"
)

// standardJSON reads an array of objects with encoding/json. The body must be valid JSON.
func standardJSON(body string) Source {
	return func(s *Sink) error {
		d := json.NewDecoder(strings.NewReader(body))
		d.UseNumber()
		if must(d.Token()) != json.Delim('[') {
			return errors.New("not an array")
		}
		for d.More() {
			if must(d.Token()) != json.Delim('{') {
				return errors.New("not an object")
			}
			setMembers(s, d, "", true)
			if err := s.End(); err != nil {
				return err
			}
		}
		return nil
	}
}

// setMembers sets the values in an object or array under their dotted paths.
func setMembers(s *Sink, d *json.Decoder, prefix string, isObject bool) {
	for i := 0; d.More(); i++ {
		key := strconv.Itoa(i)
		if isObject {
			key = must(d.Token()).(string)
		}
		if key == "b64" {
			s.Rows.Reject("encoding/json does not know this convention")
		}
		value := must(d.Token())
		if bracket, ok := value.(json.Delim); ok {
			setMembers(s, d, prefix+key+".", bracket == '{')
			continue
		}
		_, plain := value.(json.Number)
		s.Rows.Set([]byte(prefix+key), predict.Cell{Text: []byte(textOf(value)), Missing: value == nil, Plain: plain})
	}
	must(d.Token())
}

// FuzzJSON checks that no JSON format panics, and that instances agree with encoding/json where both accept them.
func FuzzJSON(f *testing.F) {
	m := hashedModel(f)
	models := []*predict.Model{m, stored("clicks"), stored("news"), stored("films")}
	f.Add(`[{"x":-1.5e3,"city":"a\"\u00e9\ud83d\ude00","user":{"age":true},"v":[1,null]}, {"\u0078":"2"}]`)
	f.Add(`[{"city":"\ud83d","other":[{"x":1}],"v":"[1,2]"},{"city":12.0}]`)
	f.Add(`{"x":[[1],[2]],"city":[{"b64":"YQ=="},""],"text":[["ice"],[]],"items":[["Dune"],[]]}`)
	f.Add(`{"columns":["x","features"],"data":[[1,[2]]],"context":{"x":[1]},"examples":[{"city":["a"]}]}`)
	f.Add(tensorBody("v", "FP32", "[2,2]", `"data":[[1,2.0],[3,4]]`))
	f.Add(tensorBody("city", "BYTES", "[1]", `"parameters":{"binary_data_size":5}`) + "\x00\x01\x00\x00\x00a")
	f.Fuzz(func(t *testing.T, body string) {
		for _, format := range []string{"instances", "inputs", "split", "examples", "tensors", "lines"} {
			for _, model := range models {
				_, _ = features(model, parse(format, body)) // any error will do
			}
		}
		got, err := features(m, parse("instances", body))
		if err != nil || !json.Valid([]byte(body)) {
			return
		}
		if want, err := features(m, standardJSON(body)); err == nil && got != want {
			t.Errorf("got %s, but encoding/json gives %s", got, want)
		}
	})
}

// standardCSV reads a text with a header with encoding/csv. A cell without quotes is trimmed, and missing if empty.
func standardCSV(text string) Source {
	return func(s *Sink) error {
		r, lines := csv.NewReader(strings.NewReader(text)), strings.Split(text, "\n")
		names := must(r.Read())
		for {
			record, err := r.Read()
			if errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			for i, cell := range record {
				line, column := r.FieldPos(i)
				quoted := strings.HasPrefix(lines[line-1][column-1:], `"`)
				if !quoted {
					cell = strings.Trim(cell, " ")
				}
				s.Rows.Set([]byte(names[i]), predict.Cell{Text: []byte(cell), Missing: cell == "" && !quoted})
			}
			if err := s.End(); err != nil {
				return err
			}
		}
	}
}

// FuzzCSV checks that no text format panics, and that a csv agrees with encoding/csv if that accepts it.
func FuzzCSV(f *testing.F) {
	m := hashedModel(f)
	models := []*predict.Model{m, stored("clicks"), stored("films")}
	for _, seed := range []string{"Oslo,1\n\n\"a,\"\"\nb\",\n\"\", 2 ", "a b,1\r\n\r\n,2\r", "x;city\n1;a", "1:2 3:4",
		"\ra,1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, body string) {
		for _, format := range []string{"csv", "csv present", "csv absent", "tsv", "libsvm"} {
			for _, model := range models {
				_, _ = features(model, parse(format, body)) // any error will do
			}
		}
		text := "city,x\n" + body
		want, err := features(m, standardCSV(text+"\n"))
		changed := strings.Contains(text, "\r\n") && strings.Contains(text, `"`) // encoding/csv drops \r within quotes
		if err != nil || changed || !utf8.ValidString(text) {
			return
		}
		if got, err := features(m, parse("csv", text)); got != want || err != nil {
			t.Errorf("got %s, %v, but encoding/csv gives %s", got, err, want)
		}
	})
}
