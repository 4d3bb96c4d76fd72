package message

import "parley/internal/usermodel"

// This file has the requests with which a process takes the optimizer's steps itself. Only Parley's own Python program
// gets them, so they may change with every release.

// The requests of a round with several steps.
const (
	Load  Type = "load"  // take the parameters of a round, with the optimizer's state
	Step  Type = "step"  // update them with a batch
	Store Type = "store" // send them back, with the loss of each step
)

// StatePrefix begins the names of the arrays of that state. The number of the slot and that of the section follow.
const StatePrefix = "state/"

// Round describes a round, in Load.
type Round struct {
	Layout *Layout `json:"layout"`
	// Careful has each step wait for its results, and report what is wrong with them.
	Careful bool `json:"careful,omitempty"`
}

// Layout is what all rounds of a job have in common.
type Layout struct {
	// Inputs are in the order in which the arrays of a step have their values.
	Inputs []usermodel.Input `json:"inputs"`
	// Tables, Parameters and Buffers have names, in the order in which the state has their values.
	Tables     []string  `json:"tables"`
	Parameters []string  `json:"parameters"`
	Buffers    []string  `json:"buffers"`
	Optimizer  Optimizer `json:"optimizer"`
}

// Optimizer has the job keys of the same names, with their defaults filled in.
type Optimizer struct {
	Kind        string  `json:"kind"`
	Rate        float64 `json:"rate"`
	TableRate   float64 `json:"table_rate"`
	Momentum    float64 `json:"momentum"`
	Nesterov    bool    `json:"nesterov"`
	Beta1       float64 `json:"beta1"`
	Beta2       float64 `json:"beta2"`
	Epsilon     float64 `json:"epsilon"`
	ClipNorm    float64 `json:"clip_norm"`
	L2          float64 `json:"l2"`
	WeightDecay float64 `json:"weight_decay"`
}

// StepInfo describes a step, in Step.
type StepInfo struct {
	Number   int64   `json:"number"`   // of the steps before it in the whole run
	Schedule float64 `json:"schedule"` // the factor of the learning rates
	Sizes    []int   `json:"sizes"`    // how many rows the batch has of each of Layout.Tables
}
