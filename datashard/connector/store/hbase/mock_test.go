package hbase

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley/datashard/connector/store/protobuf"
)

// gateway is a REST gateway with the table "t", which has the families f and g in three regions.
type gateway struct {
	*httptest.Server
	mu       sync.Mutex
	rows     map[string]map[string]string
	keep     string                        // KEEP_DELETED_CELLS
	scanners map[string][]protobuf.Message // what is left of each: a cell each
	scans    int
	ends     map[int64]bool
	cut      bool             // each answer of a scanner
	lose     int              // so many answers, before their first byte
	stamps   map[string]int64 // of the cells of rows; 1 for others
	// broken says how many more scanners end without an error when they reach a row.
	broken   map[string]int
	readOnly bool
}

func newGateway(t *testing.T) *gateway {
	g := &gateway{rows: map[string]map[string]string{}, keep: "TRUE", scanners: map[string][]protobuf.Message{}, ends: map[int64]bool{}}
	mux := http.NewServeMux()
	text := func(w http.ResponseWriter, s string) { w.Write([]byte(s)) }
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { text(w, `{"table": [{"name": "t"}, {"name": "s:u"}]}`) })
	mux.HandleFunc("GET /t/schema", func(w http.ResponseWriter, _ *http.Request) {
		text(w, `{"name": "t", "ColumnSchema": [{"name": "f", "VERSIONS": "5", "KEEP_DELETED_CELLS": "`+g.keep+`"}, {"name": "g", "VERSIONS": "1", "KEEP_DELETED_CELLS": "FALSE"}]}`)
	})
	mux.HandleFunc("GET /t/regions", func(w http.ResponseWriter, _ *http.Request) {
		text(w, `{"name": "t", "Region": [{"startKey": "NjA=", "endKey": ""}, {"startKey": "", "endKey": "MzA="}, {"startKey": "MzA=", "endKey": "NjA="}]}`) // 60, 30
	})
	mux.HandleFunc("PUT /t/scanner", g.open)
	mux.HandleFunc("GET /t/*", g.last)
	mux.HandleFunc("GET /t/scanner/{id}", g.next)
	mux.HandleFunc("DELETE /t/scanner/{id}", func(_ http.ResponseWriter, r *http.Request) {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.scanners, r.PathValue("id"))
	})
	g.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user, password, _ := r.BasicAuth(); {
		case user != "ann":
			http.Error(w, "who are you?", http.StatusUnauthorized)
		case password != "secret":
			http.Error(w, "ann has no rights", http.StatusForbidden)
		default:
			mux.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(g.Close)
	return g
}

func (g *gateway) address() string {
	return strings.Replace(g.URL, "http://", "hbase://ann:secret@", 1)
}

func (g *gateway) open(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var wish struct {
		StartRow, EndRow   []byte
		StartTime, EndTime int64
		MaxVersions        int
		Filter             string
		Column             [][]byte
	}
	if err := json.NewDecoder(r.Body).Decode(&wish); err != nil || wish.MaxVersions != 1 {
		http.Error(w, fmt.Sprint("a wrong wish: ", err), http.StatusBadRequest)
		return
	}
	if g.readOnly {
		http.Error(w, "Forbidden", http.StatusForbidden)
		return
	}
	if wish.Filter != "" && wish.Filter != anyRow && wish.Filter != firstCells {
		http.Error(w, "no such filter", http.StatusBadRequest)
		return
	}
	if wish.EndTime != 0 {
		g.ends[wish.EndTime] = true
	}
	var cells []protobuf.Message
	for _, key := range slices.Sorted(maps.Keys(g.rows)) {
		if key < string(wish.StartRow) || len(wish.EndRow) > 0 && key >= string(wish.EndRow) {
			continue
		}
		stamp := cmp.Or(g.stamps[key], 1)
		if stamp < wish.StartTime || wish.EndTime != 0 && stamp >= wish.EndTime {
			continue
		}
		if g.broken[key] > 0 {
			g.broken[key]--
			break
		}
		for _, column := range slices.Sorted(maps.Keys(g.rows[key])) {
			if len(wish.Column) > 0 && column != string(wish.Column[0]) {
				continue
			}
			cells = append(cells, protobuf.Message{}.Text(1, key).Bytes(2, protobuf.Message{}.Text(2, column).Uint(3, uint64(stamp)).Text(4, g.rows[key][column])))
		}
	}
	g.scans++
	id := fmt.Sprint("scan", g.scans)
	g.scanners[id] = cells
	w.Header().Set("Location", "http://inside.example:8080/t/scanner/"+id)
	w.WriteHeader(http.StatusCreated)
}

// anyRow is the only filter that the gateway knows, besides firstCells.
const anyRow = `{"type": "PrefixFilter", "value": ""}`

// last answers a stateless scan for the last row.
func (g *gateway) last(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if q := r.URL.Query(); q.Get("reversed") != "true" || q.Get("limit") != "1" {
		http.Error(w, "a wrong scan", http.StatusBadRequest)
		return
	}
	var answer protobuf.Message
	if len(g.rows) > 0 {
		answer = answer.Bytes(1, protobuf.Message{}.Text(1, slices.Max(slices.Collect(maps.Keys(g.rows)))))
	}
	w.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...))
}

// next sends three cells at a time, so that rows are cut.
func (g *gateway) next(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	id := r.PathValue("id")
	cells := g.scanners[id]
	if len(cells) == 0 {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	var answer protobuf.Message
	for _, c := range cells[:min(3, len(cells))] {
		answer = answer.Bytes(1, c)
	}
	g.scanners[id] = cells[min(3, len(cells)):]
	if g.lose > 0 {
		g.lose--
		panic(http.ErrAbortHandler)
	}
	if g.cut {
		w.Header().Set("Content-Length", fmt.Sprint(len(answer)))
		answer = answer[:len(answer)-1]
	}
	w.Write(answer)
}
