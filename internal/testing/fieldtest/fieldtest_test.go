package fieldtest

import (
	"strings"
	"testing"
	"time"
)

type node struct {
	Name  string
	Roles []string
}

type source struct {
	ID     int
	Took   time.Duration
	Text   []byte
	Nodes  []node
	Loss   float64
	Secret bool
	hidden int
}

type member struct {
	Title string
	Roles []string
}

type destination struct {
	Job     uint32
	Took    float64
	Text    string
	Members []*member
	Loss    *float64
	Version string
}

func copied(s *source) *destination {
	d := &destination{Job: uint32(s.ID), Took: s.Took.Seconds(), Text: string(s.Text), Loss: &s.Loss}
	for _, n := range s.Nodes {
		d.Members = append(d.Members, &member{n.Name, n.Roles})
	}
	return d
}

// TestFaults spoils a copy, or what is said of it, in one place at a time.
func TestFaults(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(*destination, *Copy)
		fault string // what it speaks of; empty: there is none
	}{
		"as it should be":        {func(*destination, *Copy) {}, ""},
		"a field is forgotten":   {func(d *destination, _ *Copy) { d.Took = 0 }, "source.Took does not arrive"},
		"a pointer is forgotten": {func(d *destination, _ *Copy) { d.Loss = nil }, "source.Loss does not arrive"},
		"two fields are mixed up": {func(d *destination, _ *Copy) {
			d.Members[0].Title, d.Members[1].Title = d.Members[1].Title, d.Members[0].Title
		}, "source.Nodes.Name does not arrive"},
		"the second element is forgotten": {func(d *destination, _ *Copy) { d.Members[1].Roles = nil }, "source.Nodes.Roles does not arrive"},
		"an omission without a reason":    {func(_ *destination, c *Copy) { c.Left = nil }, "source.Secret does not arrive"},
		"nothing fills a field":           {func(_ *destination, c *Copy) { c.Other = nil }, "nothing of *fieldtest.source goes to *fieldtest.destination.Version"},
	} {
		t.Run(name, func(t *testing.T) {
			s := Filled[source]()
			if s.hidden != 0 {
				t.Error("a field is filled that is not exported")
			}
			d, known := copied(s), Copy{Renamed: map[string]string{"ID": "Job", "Nodes": "Members", "Nodes.Name": "Members.Title"},
				Left: map[string]string{"Secret": "it is one"}, Other: map[string]string{"Version": "the program"}}
			c.spoil(d, &known)
			got := strings.Join(known.faults(s, d), "\n")
			if c.fault == "" && got != "" || !strings.Contains(got, c.fault) || strings.Contains(got, "\n") {
				t.Errorf("got %q, want %q", got, c.fault)
			}
		})
	}
}
