package parley_test

import (
	"context"
	"fmt"
	"os"

	"parley"
)

func ExampleTrain() {
	output, err := os.MkdirTemp("", "churn-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(output)
	result, err := parley.Train(context.Background(), parley.Request{
		Data: "examples/churn/customers.csv", Label: "churned", Output: output, Overrides: []string{"data.cache=off"},
	})
	if err != nil {
		panic(err)
	}
	fmt.Printf("AUC %.1f\n", result.Metrics.Holdout["auc"])
	// Output: AUC 0.8
}
