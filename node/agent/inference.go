package agent

import (
	"context"
	"fmt"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/inference"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/method/irls"
	"parley/ps/psclient"
)

// addInference adds the coefficient table and the covariance of a model to its files.
func addInference(ctx context.Context, files map[string][]byte, client *psclient.Client, j *job.Job, model artifact.ModelDescription) error {
	method, err := irls.New(j, int(model.Columns))
	if err != nil {
		return err
	}
	words, err := client.Result(ctx, 0)
	if err != nil {
		return err
	}
	var t *feature.Transform
	if text := files[artifact.TransformFile]; text != nil {
		t = new(feature.Transform)
		if err := t.UnmarshalJSON(text); err != nil {
			return fmt.Errorf("%s: %w", artifact.TransformFile, err)
		}
	}
	fit, err := method.Fit(linalg.FromWords(nil, words))
	if err != nil {
		return err
	}
	return inference.AddFiles(files, fit, j, model, t)
}

// overdispersionOf returns what coordinator.SaveModelResponse has of a model with a coefficient table.
func overdispersionOf(m *artifact.Model) ([]float64, error) {
	table, err := inference.Read(m)
	if err != nil || table.Overdispersion == 0 {
		return nil, err
	}
	return []float64{table.Overdispersion}, nil
}
