package parley

import (
	"errors"
	"strings"
	"testing"
)

func TestInvalidRequests(t *testing.T) {
	const data = "examples/churn/customers.csv"
	for want, request := range map[string]Request{
		"either JobFile or Data": {JobFile: "job.yaml", Data: data},
		"only Data takes":        {JobFile: "job.yaml", Label: "y"},
		"between 2 and 100":      {Data: data, Folds: 1},
		"is not host:port":       {Data: data, Cluster: "127.0.0.1"},
		"requires a Cluster":     {Data: data, Token: "secret"},
		"omit Once":              {Data: data, Folds: 2, Once: "nightly"},
		"given twice":            {Data: data, Overrides: []string{"output=other"}},
		"absent.yaml":            {JobFile: "absent.yaml"},
		"misspelled":             {Data: data, Label: "misspelled"},
	} {
		request.Output = t.TempDir()
		if _, err := Train(t.Context(), request); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want an invalid request with %q", err, want)
		}
	}
}
