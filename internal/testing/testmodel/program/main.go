// Command program is the model of package testmodel as a program of its own. It takes the same arguments.
package main

import (
	"os"

	"parley/custom"
	"parley/internal/testing/testmodel"
)

func main() { custom.Serve(testmodel.New(os.Args[1:]...)) }
