package testmodel

import (
	"os"
	"testing"

	"parley/internal/usermodel/modelprocess"
)

func TestMain(m *testing.M) {
	ServeIfAsked()
	os.Exit(m.Run())
}

func TestGradientsMatchFiniteDifferences(t *testing.T) {
	program := modelprocess.Program{Dir: t.TempDir(), Command: Command(), Tables: []string{"item", "user"}}
	pool := modelprocess.NewPool(program, modelprocess.Options{})
	defer pool.Close()
	err := pool.Do(t.Context(), func(p *modelprocess.Process) error {
		CheckGradients(t, p, Batch(modelprocess.Gradients, 9))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
