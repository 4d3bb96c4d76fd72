package predict

import (
	"slices"

	"parley/internal/feature"
	"parley/internal/parse/cell"
)

// Contract is what the clients of a model with named fields rely on, in a form that outlasts the process.
// docs/formats/contract.md describes its JSON.
type Contract struct {
	Fields      []ContractField `json:"fields"`                 // those that make features, in their positional order
	FileColumns []string        `json:"file_columns,omitempty"` // as in Schema.FileColumns
}

// ContractField has those fields of a feature.Input that concern clients.
type ContractField struct {
	Name    string       `json:"name"`
	Type    string       `json:"type"`
	Written cell.Reading `json:"written,omitempty"`
	Rare    bool         `json:"rare,omitempty"`
}

// HasContract reports whether the model reads the columns of a table, so that their order is its training's choice.
func (s *Schema) HasContract() bool { return s.transform != nil && !s.Sparse }

// Contract returns what the clients of the model's first version send.
func (s *Schema) Contract() Contract {
	c := Contract{FileColumns: s.fileColumns}
	for _, name := range s.order[:s.required] {
		in := s.sent[name]
		c.Fields = append(c.Fields, ContractField{Name: name, Type: in.Type, Written: in.Written, Rare: in.Rare})
	}
	return c
}

// ResumeContract is InheritContract for a model whose predecessor was served by an earlier process. A restart is the way
// to serve an incompatible model, so nothing is refused. With allowNewFields, requests may lack the fields that c does
// not have. Otherwise such fields are required, and must be sent by name.
//
// It reports false, and changes nothing, if the model should keep its own contract: if it reads none of c's fields, or
// requires further ones and has another number of them. The positional rows of c's clients are then refused.
func (s *Schema) ResumeContract(c Contract, allowNewFields bool) bool {
	resumed := inputContract{required: len(c.Fields), width: s.width, fileColumns: c.FileColumns,
		sent: map[string]feature.Input{}, added: map[string]bool{}}
	for _, f := range c.Fields {
		resumed.order = append(resumed.order, f.Name)
		resumed.sent[f.Name] = feature.Input{Name: f.Name, Type: f.Type, Written: f.Written, Rare: f.Rare}
	}
	var added []feature.Input
	for _, name := range s.order[:s.required] {
		if _, isSent := resumed.sent[name]; !isSent {
			added = append(added, s.sent[name])
		}
	}
	refusesMissing := func(in feature.Input) bool { return s.transform.RefusesMissing(in.Name) }
	admits := len(added) == 0 || allowNewFields && !slices.ContainsFunc(added, refusesMissing)
	if len(added) == s.required || !admits && s.required != resumed.required {
		return false
	}
	for name, in := range s.sent {
		in.Rare = in.Rare || resumed.sent[name].Rare
		resumed.sent[name] = in
	}
	resumed.order = append(resumed.order, s.order[s.required:]...) // the exposure
	s.inputContract = resumed
	if !admits {
		added = nil
	}
	s.addFields(added)
	return true
}
