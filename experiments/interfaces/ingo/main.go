// Command ingo is the program that in_go.py times. It reads a matrix of float64 from rows.bin, with as many columns as
// its argument says. For each line "train" or "predict" of its input, it does that through the Go packages, and then
// prints an empty line.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strconv"

	"parley"
	"parley/model"
)

func main() {
	if err := run(); err != nil {
		panic(err)
	}
}

func run() error {
	columns, err := strconv.Atoi(os.Args[1])
	if err != nil {
		return err
	}
	data, err := os.ReadFile("rows.bin")
	if err != nil {
		return err
	}
	matrix := make([]float64, len(data)/8)
	if _, err := binary.Decode(data, binary.NativeEndian, matrix); err != nil {
		return err
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println() {
		if lines.Text() == "train" {
			_, err = parley.Train(context.Background(), parley.Request{JobFile: "job.json", Force: true})
		} else {
			err = predict(matrix, columns)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func predict(matrix []float64, columns int) error {
	m, err := model.Open("in_go")
	if err != nil {
		return err
	}
	_, err = m.PredictAll(nil, slices.Collect(slices.Chunk(model.Dense(matrix), columns)))
	return err
}
