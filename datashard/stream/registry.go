package stream

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"parley/datashard/lake/avro"
	"parley/datashard/store"
	"parley/internal/param"
	"parley/internal/source"
)

// registry is a client of the REST API of Confluent's schema registry. It is safe for concurrent use.
type registry struct {
	url, name string // name is without secrets
	client    http.Client
	schemas   sync.Map // *avro.Schema by ID; a schema never changes
}

func newRegistry(c Config, stream, address string) (*registry, error) {
	if address != "" {
		if err := c.Options.Permit.Read(address); err != nil {
			return nil, err
		}
	}
	address = cmp.Or(address, c.Getenv("SCHEMA_REGISTRY_URL"))
	if at, err := url.Parse(address); err != nil || at.Host == "" || at.Scheme != "http" && at.Scheme != "https" {
		return nil, param.Errorf(param.Invalid, "%s: Avro messages need the URL of a schema registry: add ?registry=https://HOST:8081 to the path, or set SCHEMA_REGISTRY_URL", stream)
	}
	r := &registry{url: strings.TrimRight(address, "/"), name: store.AddressOf(address)}
	r.client.Transport = source.NewIdleTimeoutTransport(c.Timeout)
	r.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return r, nil
}

func (r *registry) close() { r.client.CloseIdleConnections() }

var errNoSchema = errors.New("no such schema")

// toJSON decodes a message: a zero byte, the ID of its schema, and a record. reason says why it is malformed.
func (r *registry) toJSON(ctx context.Context, value []byte) (text []byte, reason string, err error) {
	if len(value) < 5 || value[0] != 0 {
		return nil, "the message does not begin with the ID of a schema: write it with the Avro serializer of the schema registry", nil
	}
	id := binary.BigEndian.Uint32(value[1:])
	schema, err := r.schema(ctx, id)
	if errors.Is(err, errNoSchema) {
		return nil, fmt.Sprintf("the schema registry %s has no schema %d: name the registry that the producer uses", r.name, id), nil
	}
	if err != nil {
		return nil, "", err
	}
	text, ok := schema.AppendJSON(make([]byte, 0, 4*len(value)), value[5:])
	if !ok {
		return nil, fmt.Sprintf("the message is not an Avro record of its schema %d: correct the producer", id), nil
	}
	return text, "", nil
}

func (r *registry) schema(ctx context.Context, id uint32) (*avro.Schema, error) {
	if known, ok := r.schemas.Load(id); ok {
		return known.(*avro.Schema), nil
	}
	texts, err := r.fetch(ctx, fmt.Sprintf("/schemas/ids/%d", id), map[string]bool{})
	if err != nil {
		return nil, err
	}
	schema, err := avro.ParseSchema(texts...)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: schema %d %w", r.name, id, err)
	}
	r.schemas.Store(id, schema)
	return schema, nil
}

// registryEntry is a response of the registry.
type registryEntry struct {
	Schema     string
	SchemaType string
	References []struct {
		Subject string
		Version int
	}
	ErrorCode int `json:"error_code"`
}

// fetch returns a schema after those that it refers to.
func (r *registry) fetch(ctx context.Context, path string, seen map[string]bool) (texts []string, err error) {
	if seen[path] {
		return nil, nil
	}
	seen[path] = true
	entry, err := r.get(ctx, path)
	if err != nil {
		return nil, err
	}
	if entry.SchemaType != "" && entry.SchemaType != "AVRO" {
		return nil, param.Errorf(param.Invalid, "%s%s: is a %s schema, not an Avro schema: set format to jsonl for JSON; Protobuf is not supported", r.name, path, entry.SchemaType)
	}
	for _, ref := range entry.References {
		some, err := r.fetch(ctx, fmt.Sprintf("/subjects/%s/versions/%d", url.PathEscape(ref.Subject), ref.Version), seen)
		if err != nil {
			return nil, err
		}
		texts = append(texts, some...)
	}
	return append(texts, entry.Schema), nil
}

func (r *registry) get(ctx context.Context, path string) (entry registryEntry, err error) {
	const schemaNotFound, maxResponse = 40403, 16 << 20
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, r.url+path, nil)
	if err != nil {
		return entry, param.Errorf(param.Invalid, "%s: is not a valid URL of a schema registry: correct it", r.name)
	}
	response, err := r.client.Do(request)
	if err != nil { // a url.Error, whose text has the user
		return entry, cmp.Or(context.Cause(ctx), param.Errorf(param.Retryable, "the schema registry %s is unavailable: %w", r.name, store.CauseOf(errors.Unwrap(err))))
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponse))
	switch status, decodeErr := response.StatusCode, json.Unmarshal(body, &entry); {
	case err != nil || status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout:
		return entry, param.Errorf(param.Retryable, "the schema registry %s is unavailable: %w", r.name, cmp.Or(err, errors.New(response.Status)))
	case entry.ErrorCode == schemaNotFound:
		return entry, errNoSchema
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return entry, param.Errorf(param.Invalid, "the schema registry %s denies access (%s): set SCHEMA_REGISTRY_URL=https://USER:PASSWORD@HOST", r.name, response.Status)
	case status != http.StatusOK || decodeErr != nil || entry.Schema == "":
		return entry, param.Errorf(param.Invalid, "%s%s: the response (%s) is not a schema: correct the URL of the schema registry", r.name, path, response.Status)
	}
	return entry, nil
}
