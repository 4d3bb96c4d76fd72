package serve

import (
	"bytes"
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
	m, v, err := s.find(name, "")
	if err != nil {
		return err
	}
	return s.predict(w, q, m, v, invocations)
}

// invocations is the convention of MLflow and SageMaker.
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
		return c.want(wanted, inCSV, "", "")
	case slices.Contains(linesTypes, accepted):
		c.contentType = linesType
		return c.want(wanted, inLines, "", "")
	}
	return c.want(wanted, inArray, `{"predictions":[`, "}\n")
}

var linesTypes = []string{"application/jsonlines", "application/jsonl", "application/x-ndjson"}

// chooseSource sets the source for a type of body. It sets none for JSON, which clients send under any type.
func (c *call) chooseSource(contentType string) error {
	start := bytes.TrimLeft(c.text(), " \t\r\n")
	switch media, charset := mediaType(contentType); {
	case slices.Contains(linesTypes, media):
		c.source = decode.JSONLines(c.text())
	case media == "application/json", media == "", bytes.HasPrefix(start, []byte(`{"`)):
	case !slices.Contains([]string{"", "utf-8", "utf8", "us-ascii"}, charset):
		return refuse(http.StatusUnsupportedMediaType, "the charset %.20q is not read: send utf-8", charset)
	case media == "text/csv":
		c.source = decode.CSV(c.text(), ',')
	case media == "text/tab-separated-values":
		c.source = decode.CSV(c.text(), '\t')
	case media == "text/libsvm", media == "text/x-libsvm":
		c.source = decode.Libsvm(c.text())
	case media == "application/vnd.apache.parquet", media == "application/x-parquet":
		c.source, c.heavy = decode.Parquet(c.body, int64(c.server.config.Limits.Body)), true
	case len(start) == 0 || start[0] != '{' && start[0] != '[':
		return refuse(http.StatusUnsupportedMediaType, "the Content-Type %.60q is not read: send application/json, application/jsonlines, text/csv, "+
			"text/tab-separated-values, text/libsvm or application/vnd.apache.parquet", media)
	}
	return nil
}

// mediaType returns the type and the charset of a header, in lower case.
func mediaType(header string) (media, charset string) {
	media, _, more := strings.Cut(header, ";")
	if more {
		_, parameters, _ := mime.ParseMediaType(header) // malformed parameters are as good as none
		charset = parameters["charset"]
	}
	return strings.ToLower(strings.TrimSpace(media)), strings.ToLower(charset)
}
