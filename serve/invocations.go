package serve

import (
	"bytes"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"

	"parley/serve/decode"
)

// targetHeader names the model, since the path /invocations does not.
const targetHeader = "X-Amzn-SageMaker-Target-Model"

func (s *Server) invoke(w http.ResponseWriter, q *http.Request) error {
	name := q.Header.Get(targetHeader)
	if name == "" {
		if len(s.models) > 1 {
			return fmt.Errorf("there are several models: name one of %q in the header %s", s.Names(), targetHeader)
		}
		name = s.models[0].name
	}
	return s.predict(w, q, name, "", invocations)
}

// invocations implements the MLflow and SageMaker API.
func invocations(c *call, q *http.Request) error {
	wanted := prediction
	if err := c.chooseSource(q.Header.Get("Content-Type")); err != nil {
		return err
	}
	if c.source == nil {
		e, err := c.readEnvelope()
		if err != nil {
			return err
		}
		wanted = e.signature
	}
	first, _, _ := strings.Cut(q.Header.Get("Accept"), ",")
	switch accepted, _ := mediaType(first); {
	case accepted == "text/csv":
		c.contentType = csvType
		return c.addOutput(wanted, inCSV, "", "")
	case slices.Contains(linesTypes, accepted):
		c.contentType = linesType
		return c.addOutput(wanted, inLines, "", "")
	}
	return c.addOutput(wanted, inArray, `{"predictions":[`, jsonEnd)
}

var linesTypes = []string{"application/jsonlines", "application/jsonl", "application/x-ndjson"}

// chooseSource sets the source for a type of body. It sets none for JSON, which clients send under any type.
func (c *call) chooseSource(contentType string) error {
	start := bytes.TrimLeft(c.text(), " \t\r\n")
	bracket := len(start) > 0 && (start[0] == '{' || start[0] == '[')
	switch media, parameters := mediaType(contentType); {
	case slices.Contains(linesTypes, media):
		c.source = decode.JSONLines(c.text())
	case media == "application/json", media == "", bytes.HasPrefix(start, []byte(`{"`)), bracket && json.Valid(start):
	case !slices.Contains([]string{"", "utf-8", "utf8", "us-ascii"}, parameters["charset"]):
		return httpErrorf(http.StatusUnsupportedMediaType, "unsupported charset %.20q: send utf-8", parameters["charset"])
	case media == "text/csv":
		c.source = decode.CSV(c.text(), ',', decode.Header(parameters["header"]))
	case media == "text/tab-separated-values":
		c.source = decode.CSV(c.text(), '\t', decode.Header(parameters["header"]))
	case media == "text/libsvm", media == "text/x-libsvm":
		c.source = decode.Libsvm(c.text())
	case media == "application/vnd.apache.parquet", media == "application/x-parquet":
		c.source, c.heavy = decode.Parquet(c.body, int64(c.server.config.Limits.Body)), true
	case !bracket:
		return httpErrorf(http.StatusUnsupportedMediaType, "unsupported Content-Type %.60q: send application/json, application/jsonlines, text/csv, "+
			"text/tab-separated-values, text/libsvm or application/vnd.apache.parquet", media)
	}
	return nil
}

// mediaType returns the type and the parameters of a header, in lower case.
func mediaType(header string) (media string, parameters map[string]string) {
	media, _, more := strings.Cut(header, ";")
	if more {
		_, parameters, _ = mime.ParseMediaType(strings.ToLower(header)) // malformed parameters are ignored
	}
	return strings.ToLower(strings.TrimSpace(media)), parameters
}
