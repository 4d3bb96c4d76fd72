package main

import (
	"math/rand/v2"
	"os"
	"testing"

	"parley/internal/testing/testmodel"
	"parley/internal/usermodel/modelprocess"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "serve" {
		main()
	}
	os.Exit(m.Run())
}

func TestGradientsMatchFiniteDifferences(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	program := modelprocess.Program{Dir: t.TempDir(), Command: []string{self, "serve"}, Tables: []string{"customers", "products"}}
	pool := modelprocess.NewPool(program, modelprocess.Options{})
	defer pool.Close()
	const rows, ids = 10, 6 // so some ids repeat
	r := rand.New(rand.NewPCG(1, 2))
	batch := &modelprocess.Request{
		Task:   modelprocess.Gradients,
		Rows:   rows,
		Inputs: []modelprocess.Input{testmodel.IDs(r, "customer", ids, rows), testmodel.IDs(r, "product", ids, rows)},
		Tables: [][]float32{testmodel.Normal(r, ids*width), testmodel.Normal(r, ids*width)},
	}
	err = pool.Do(t.Context(), func(p *modelprocess.Process) error {
		testmodel.CheckGradients(t, p, batch)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
