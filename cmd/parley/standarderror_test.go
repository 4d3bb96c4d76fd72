package main

import (
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/plan"
)

func TestDescribeStandardError(t *testing.T) {
	for _, c := range []struct {
		rows        int64
		loss, value float64
		end         string
	}{
		{40, 5100, 812.3, "On these 40 holdout rows, the logloss has a standard error of about 812."},
		{136, 0.0002, 0.0361, "about 0.036. A single large error can outweigh all others, so new rows may have several times the loss."},
		{20_000, 0.01, 0.002, "about 0.0020."},
		{20_000, 0.3, 0.004, ""},
	} {
		got := describeStandardError(&artifact.Report{Metrics: artifact.Metrics{Holdout: artifact.MetricValues{"logloss": c.loss}},
			StandardError: &artifact.StandardError{Set: plan.SetHoldout, Rows: c.rows, Metric: "logloss", Value: c.value}}, false)
		if !strings.HasSuffix(got, c.end) || (got == "") != (c.end == "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
