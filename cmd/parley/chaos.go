package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/process/memory"
	"parley/node"
)

// addChaos adds the hidden --chaos flag, which injects faults for experiments.
func addChaos(c *cobra.Command, faults *[]string) {
	c.Flags().StringArrayVar(faults, "chaos", nil, "inject a fault, such as slow=3x for a trainer that takes 3 times as long to compute")
	c.Flags().MarkHidden("chaos") // fails only for unknown flags
}

// slowDown injects the faults into the nodes of an embedded cluster.
func slowDown(e *node.Embedded, faults []string) error {
	factors, err := parseSlow(faults, true)
	if err != nil {
		return err
	}
	for name, factor := range factors {
		if err := e.Slow(name, factor); err != nil {
			return err
		}
	}
	return nil
}

// blindGuard returns a guard that knows no memory limit if the faults include "blind", and otherwise nil. That switches
// all of an agent's estimates off. It also returns the other faults.
func blindGuard(faults []string) (*memory.Guard, []string) {
	i := slices.Index(faults, "blind")
	if i < 0 {
		return nil, faults
	}
	return memory.NewGuard(func() memory.Reading { return memory.Reading{} }), slices.Delete(faults, i, i+1)
}

// slowDownAgent injects the faults into an agent: slow=3x, or throttle=FILE.
func slowDownAgent(n *node.Node, faults []string) error {
	if len(faults) == 1 {
		if file, ok := strings.CutPrefix(faults[0], "throttle="); ok {
			n.Throttle(file)
			return nil
		}
	}
	factors, err := parseSlow(faults, false)
	if factor, ok := factors[""]; ok {
		return n.Slow(factor)
	}
	return err
}

// maxSlow is the largest slowdown factor. Beyond it a round would take minutes.
const maxSlow = 1000

// parseSlow parses --chaos: slow=3x for an agent or, if named is set, slow=trainer-1:3x. It returns the slowdown
// factors by node.
func parseSlow(faults []string, named bool) (map[string]float64, error) {
	factors := map[string]float64{}
	form := "slow=3x: computes 3 times as long"
	if named {
		form = "slow=trainer-1:3x: that node computes 3 times as long"
	}
	for _, fault := range faults {
		rest, ok := strings.CutPrefix(fault, "slow=")
		node, text, hasNode := strings.Cut(rest, ":")
		if !hasNode {
			node, text = "", rest
		}
		number, isFactor := strings.CutSuffix(text, "x")
		factor, err := strconv.ParseFloat(number, 64)
		if !ok || !isFactor || hasNode != named || err != nil || !(factor >= 1 && factor <= maxSlow) {
			return nil, fmt.Errorf("--chaos %q: expected %s, from 1x to %dx", fault, form, maxSlow)
		}
		if _, twice := factors[node]; twice {
			return nil, fmt.Errorf("--chaos %q: duplicate factor for this node", fault)
		}
		factors[node] = factor
	}
	return factors, nil
}
