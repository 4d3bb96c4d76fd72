// Package testmodel is a small model of package custom, with data and a job, for the tests of other packages.
//
// A test calls ServeIfAsked first in its TestMain, and uses Command as model.command: the test binary then runs as the
// model. The package program below this one is the same model as a program of its own.
//
// The model reads these columns:
//
//	user     an id of the table "user", of width 4
//	item     an id of the table "item", of width 4 and padded
//	history  a list of ids of the table "item"
//	x        a vector of XLength numbers
//	click    the label, 0 or 1
//
// It has the parameters "weight" and "bias", the frozen tensor "scale", and the buffer "x_mean", a running mean. It applies
// dropout in training. Its outputs are "probability", a number, and "query", a vector of Width numbers.
//
// Arguments make it misbehave, as in Command("-fault=exit", "-from=5"):
//
//	-fault=panic   it panics
//	-fault=error   it returns an error
//	-fault=exit    it prints a line and exits with status 3
//	-fault=hang    it sleeps for ever
//	-fault=print   it prints a line to each of its standard streams, in every batch
//	-fault=flood   it prints 100,000 lines in every batch
//	-fault=nan     its loss and a gradient are NaN
//	-fault=shape   its gradient for "weight" is too short
//	-fault=memory  it fills memory, up to 4 GB
//	-from=N        the fault begins with the N-th training batch of each process, which counts probes too; 1 by default.
//	               With 0 it applies to every batch, in evaluation and prediction too.
//	-once=FILE     only the process that creates this file has the fault, and only for one batch
//	-sleep=D       every batch takes this long, such as 20ms
//	-runtime=NAME  it reports this runtime, and its loss and gradients differ in their last bits
//	-use-id        it uses the number of the item's id as a feature, which a model must not do
//	-dropout=P     the probability of dropout; 0.1 by default
package testmodel

import (
	"flag"
	"os"

	"parley/custom"
)

// marker is the first argument of a test binary that is to run as the model.
const marker = "parley-testmodel"

// Command returns the command that runs the current test binary as the model, with some arguments.
func Command(arguments ...string) []string {
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	return append([]string{self, marker}, arguments...)
}

// ServeIfAsked runs the model if this process was started by Command, and then does not return.
func ServeIfAsked() {
	if len(os.Args) > 1 && os.Args[1] == marker {
		custom.Serve(New(os.Args[2:]...))
	}
}

// New returns the model. It ends the program if an argument is invalid.
func New(arguments ...string) custom.Model {
	m := &model{}
	flags := flag.NewFlagSet(marker, flag.ExitOnError)
	flags.StringVar(&m.fault.kind, "fault", "", "how to misbehave")
	flags.IntVar(&m.fault.from, "from", 1, "the first training batch with the fault")
	flags.StringVar(&m.fault.once, "once", "", "a file that limits the fault to one batch")
	flags.DurationVar(&m.fault.sleep, "sleep", 0, "the time of a batch")
	flags.StringVar(&m.runtime, "runtime", "", "the runtime to report")
	flags.BoolVar(&m.usesID, "use-id", false, "use the number of an id as a feature")
	flags.Float64Var(&m.dropout, "dropout", 0.1, "the probability of dropout")
	_ = flags.Parse(arguments) // it exits on an error
	return m
}
