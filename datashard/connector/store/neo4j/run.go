package neo4j

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"parley/internal/param"
)

// send sends a statement, which may only read. The transactional HTTP API comes first, although it is
// deprecated: old servers have no other, and the Query API writes nodes in another way.
func (t *Table) send(ctx context.Context, statement string) (*http.Response, error) {
	query := map[string]any{"statement": statement, "accessMode": "READ"}
	if t.queryAPI {
		return t.post(ctx, "/query/v2", query)
	}
	first, err := t.post(ctx, "/tx/commit", map[string]any{"statements": []any{map[string]any{"statement": statement}}})
	if err != nil || first.StatusCode != http.StatusNotFound && first.StatusCode != http.StatusForbidden {
		return first, err
	}
	second, err := t.post(ctx, "/query/v2", query)
	if err == nil && second.StatusCode == http.StatusNotFound && !strings.Contains(second.Header.Get("Content-Type"), "json") {
		second.Body.Close() // there is no Query API either
		return first, nil
	}
	first.Body.Close()
	t.queryAPI = err == nil
	return second, err
}

// post sends JSON to a path below the database.
func (t *Table) post(ctx context.Context, path string, request any) (*http.Response, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	return t.server.Send(ctx, http.MethodPost, "/db/"+url.PathEscape(t.database)+path, body,
		"Content-Type", "application/json", "Accept", "application/json", "Access-Mode", "READ")
}

// run runs a statement, and calls do for the rows of its result.
func (t *Table) run(ctx context.Context, statement string, do func(row []json.RawMessage) error) (columns []string, err error) {
	answer, err := t.send(ctx, statement)
	if err == nil {
		err = t.server.CheckLogin(answer)
	}
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	r := resultDecoder{in: json.NewDecoder(answer.Body), do: do}
	err = r.read()
	var syntax *json.SyntaxError
	switch {
	case r.stopped != nil:
		return nil, r.stopped
	case errors.As(err, &syntax) && !errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, errNotNeo4j):
		return nil, t.server.Invalid("is not a Neo4j HTTP API, whose default port is 7474 (7473 for neo4j+s)")
	case err != nil:
		return nil, t.server.Lost(err)
	case len(r.faults) == 0:
		return r.columns, nil
	}
	kind := param.Unknown
	if strings.HasPrefix(r.faults[0].Code, "Neo.ClientError") {
		kind = param.Invalid
	}
	return nil, param.Errorf(kind, "%s: the server rejected the query: %s", t.server.Address, strings.Join(strings.Fields(r.faults[0].Message), " "))
}

// errNotNeo4j says that a response is none of Neo4j.
var errNotNeo4j = errors.New("not a Neo4j response")

// resultDecoder decodes a response as a stream, so it need not fit in memory. Errors follow the
// rows.
type resultDecoder struct {
	in      *json.Decoder
	do      func(row []json.RawMessage) error
	stopped error // by do
	columns []string
	faults  []struct{ Code, Message string }
}

func (r *resultDecoder) read() error {
	found := false
	err := r.object(func(key string) error {
		switch key {
		case "results":
			found = true
			return r.list(func() error { return r.object(r.table) })
		case "data": // of the Query API
			found = true
			return r.object(r.table)
		case "errors":
			found = true
			return r.in.Decode(&r.faults)
		}
		return r.in.Decode(new(json.RawMessage)) // skips the value
	})
	if err == nil && !found {
		err = errNotNeo4j
	}
	return err
}

// table reads a field of the result of a statement.
func (r *resultDecoder) table(key string) error {
	switch key {
	case "columns", "fields":
		return r.in.Decode(&r.columns)
	case "data", "values":
		return r.list(func() error {
			var d struct{ Row []json.RawMessage }
			into := any(&d)
			if key == "values" { // the Query API has bare lists
				into = &d.Row
			}
			if err := r.in.Decode(into); err != nil {
				return err
			}
			if len(d.Row) != len(r.columns) || len(d.Row) == 0 {
				return errNotNeo4j
			}
			r.stopped = r.do(d.Row)
			return r.stopped
		})
	}
	return r.in.Decode(new(json.RawMessage)) // skips the value
}

// object calls field for each key of an object. It must read the value.
func (r *resultDecoder) object(field func(key string) error) error {
	return r.within('{', func() error {
		key, err := r.in.Token()
		if err != nil {
			return err
		}
		name, _ := key.(string)
		return field(name)
	})
}

// list calls element for each element of a list. It must read it.
func (r *resultDecoder) list(element func() error) error { return r.within('[', element) }

func (r *resultDecoder) within(open json.Delim, next func() error) error {
	if begin, err := r.in.Token(); err != nil {
		return err
	} else if begin != open {
		return errNotNeo4j
	}
	for r.in.More() {
		if err := next(); err != nil {
			return err
		}
	}
	_, err := r.in.Token()
	return err
}
