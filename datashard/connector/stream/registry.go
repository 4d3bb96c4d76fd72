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
	"time"

	"parley/datashard/connector/store"
	"parley/datashard/format/avro"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/source"
)

// registry is a client of the REST API of Confluent's schema registry. It is safe for concurrent use.
type registry struct {
	url, name string // name is without secrets
	client    http.Client
	schemas   sync.Map // *avro.Schema by path and subject; a schema never changes
	timeout   time.Duration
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
	r := &registry{url: strings.TrimRight(address, "/"), name: store.AddressOf(job.Location(address)), timeout: c.Timeout}
	r.client.Transport = source.NewIdleTimeoutTransport(c.Timeout)
	r.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return r, nil
}

func (r *registry) close() { r.client.CloseIdleConnections() }

// unusableSchema says why the messages of a schema are bad rows.
type unusableSchema string

func (u unusableSchema) Error() string { return string(u) }

const errNoSchema = unusableSchema("is not found, or refers to one that is not: name the registry that the producer uses")

// writerSchema is the schema of some messages of a segment, or the reason why they have none. A missing schema is
// looked up again for each segment: it may be registered later, and whether a message is a bad row must not depend on
// what a trainer has read before.
type writerSchema struct {
	*avro.Schema
	name, reason string
}

// avroToJSON decodes a message, whose schema is named by its prefix or a header. reason says why it is malformed.
func (f *messageFile) avroToJSON(ctx context.Context, m *message) (text []byte, reason string, err error) {
	id := m.value[:min(len(m.value), 5)]
	record := m.value[len(id):]
	if m.schemaID != nil && f.segment.UsesLayout() {
		id, record = *m.schemaID, m.value
	}
	schema, known := f.schemas[string(id)]
	if !known {
		schema, err = f.findSchema(ctx, id)
		f.schemas[string(id)] = schema
	}
	if schema.Schema == nil {
		return nil, schema.reason, err
	}
	text, ok := schema.AppendJSON(make([]byte, 0, 4*len(record)), record)
	if !ok {
		return nil, fmt.Sprintf("the message is not an Avro record of its schema %s: correct the producer", schema.name), nil
	}
	return text, "", nil
}

// findSchema returns the schema of an ID: the byte 0 and a number, or the byte 1 and a GUID.
func (f *messageFile) findSchema(ctx context.Context, id []byte) (s writerSchema, err error) {
	var path, subject string
	switch {
	case len(id) == 5 && id[0] == 0:
		s.name = fmt.Sprint(binary.BigEndian.Uint32(id[1:]))
		path = "/schemas/ids/"
		if f.segment.UsesLayout() {
			subject = f.subject
		}
	case len(id) == 17 && id[0] == 1:
		s.name = fmt.Sprintf("%x-%x-%x-%x-%x", id[1:5], id[5:7], id[7:9], id[9:11], id[11:])
		path = guidPath
	default:
		s.reason = "the message does not begin with the ID of a schema: write it with the Avro serializer of the schema registry"
		return s, nil
	}
	s.Schema, err = f.registry.schema(ctx, path+s.name, subject)
	unusable, isBadRow := errors.AsType[unusableSchema](err)
	if isBadRow {
		s.reason = fmt.Sprintf("schema %s of the registry %s %s", s.name, f.registry.name, unusable)
		return s, nil
	}
	if err == nil && f.segment.UsesLayout() {
		f.data.Schemas = append(f.data.Schemas, s.Schema)
		s.Schema = s.Resolve(f.segment.Layout.Records)
	}
	return s, err
}

const guidPath = "/schemas/guids/"

// schema returns the schema at a path of the registry. A schema ID is only unique within a context, which the registry
// derives from the subject. If the lookup with the subject fails, it is repeated without, since the producer may have
// used another one.
func (r *registry) schema(ctx context.Context, path, subject string) (*avro.Schema, error) {
	query := path
	if subject != "" {
		query += "?subject=" + url.QueryEscape(subject)
	}
	if known, ok := r.schemas.Load(query); ok {
		return known.(*avro.Schema), nil
	}
	entry, err := r.get(ctx, query)
	if err != nil && query != path && !param.IsUnavailable(err) {
		entry, err = r.get(ctx, path)
	}
	if err != nil {
		return nil, err
	}
	texts, err := r.withReferences(ctx, entry, map[string]bool{})
	if err != nil {
		return nil, err
	}
	schema, err := avro.ParseSchema(texts...)
	if err != nil {
		return nil, unusableSchema(err.Error())
	}
	r.schemas.Store(query, schema)
	return schema, nil
}

// registryEntry is a response of the registry.
type registryEntry struct {
	Subject    string // :.CONTEXT:NAME outside the default context
	Schema     string
	SchemaType string
	References []struct {
		Subject string
		Version int
	}
	ErrorCode int `json:"error_code"`
}

// withReferences returns the texts of the schemas that an entry refers to, including soft-deleted ones, followed by its
// own.
func (r *registry) withReferences(ctx context.Context, entry registryEntry, seen map[string]bool) (texts []string, err error) {
	if entry.SchemaType != "" && entry.SchemaType != "AVRO" {
		return nil, unusableSchema("is a " + entry.SchemaType + " schema, not an Avro schema: set format to jsonl for JSON; Protobuf is not supported")
	}
	for _, ref := range entry.References {
		if strings.HasPrefix(entry.Subject, ":.") && !strings.HasPrefix(ref.Subject, ":.") {
			ref.Subject = ":" + strings.Split(entry.Subject, ":")[1] + ":" + ref.Subject
		}
		path := fmt.Sprintf("/subjects/%s/versions/%d?deleted=true", url.PathEscape(ref.Subject), ref.Version)
		if seen[path] {
			continue
		}
		seen[path] = true
		referred, err := r.get(ctx, path)
		if err != nil {
			return nil, err
		}
		some, err := r.withReferences(ctx, referred, seen)
		if err != nil {
			return nil, err
		}
		texts = append(texts, some...)
	}
	return append(texts, entry.Schema), nil
}

// get waits out a rate limit or a brief outage, since a failure would repeat all requests of the segment.
func (r *registry) get(ctx context.Context, path string) (registryEntry, error) {
	// The transport has a timeout, so a try takes the outer context.
	return retryValue(ctx, r.timeout, func(context.Context) (registryEntry, error) { return r.getOnce(ctx, path) })
}

func (r *registry) getOnce(ctx context.Context, path string) (entry registryEntry, err error) {
	const noSubject, noVersion, noSchema, maxResponse = 40401, 40402, 40403, 16 << 20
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
	case entry.ErrorCode == noSubject, entry.ErrorCode == noVersion, entry.ErrorCode == noSchema,
		status == http.StatusNotFound && strings.HasPrefix(path, guidPath): // older registries lack the route
		return entry, errNoSchema
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return entry, param.Errorf(param.Invalid, "the schema registry %s denies access (%s): set SCHEMA_REGISTRY_URL=https://USER:PASSWORD@HOST", r.name, response.Status)
	case status != http.StatusOK || decodeErr != nil || entry.Schema == "":
		return entry, param.Errorf(param.Invalid, "%s%s: the response (%s) is not a schema: correct the URL of the schema registry", r.name, path, response.Status)
	}
	return entry, nil
}
