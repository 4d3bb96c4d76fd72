package parley

import (
	"errors"
	"os"
	"strings"
	"testing"

	"parley/internal/testing/testmodel"
)

func TestMain(m *testing.M) {
	testmodel.ServeIfAsked()
	os.Exit(m.Run())
}

func TestAllowExec(t *testing.T) {
	dir := t.TempDir()
	request := Request{JobFile: testmodel.Write(t, dir, 200, testmodel.Command()), Overrides: []string{"run.publish={}"}}
	if _, err := Train(t.Context(), request); err != nil {
		t.Fatal(err)
	}
	testmodel.Write(t, dir, 200, testmodel.Command("-dropout=0.2"))
	if _, err := Train(t.Context(), request); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "other code") {
		t.Errorf("without consent, the error is %v", err)
	}
	request.AllowExec = true
	if result, err := Train(t.Context(), request); err != nil || result.Version != 2 {
		t.Errorf("with consent, the result is %+v, and the error %v", result, err)
	}
}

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
