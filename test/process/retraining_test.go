package process

import "testing"

func TestRetrainingPage(t *testing.T) { runPage(t, "retraining.md", 12) }
