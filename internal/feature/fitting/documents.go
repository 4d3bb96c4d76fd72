package fitting

import (
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// A job that infers its features takes the words of a column of documents, as a draft does. As categories, they would
// teach nothing. The first pass finds such columns, and the second counts their terms.

// takesDocuments reports whether a job may get text features that it does not name. Trees cannot split them, and a warm
// start has those of its model.
func (p *Plan) takesDocuments() bool {
	s := &p.spec
	return s.Text == nil && s.Target != NoTarget && !s.Trees && !s.Inference && !s.Stream && s.Earlier == ""
}

// documents returns the open columns whose words become features. unused is the result of t.Unused.
func (p *Plan) documents(t *profile.Typed, unused map[string]string) (columns []string) {
	if !p.takesDocuments() {
		return nil
	}
	informs := false
	for _, c := range t.Columns {
		if c.IsOpen && c.Content == coltype.Documents {
			columns = append(columns, c.Name)
		}
		informs = informs || c.IsInput && c.Reading != cell.AsIgnored && unused[c.Name] == ""
	}
	// Short documents look like ids, but there may be nothing else to learn from.
	isTitle := func(c profile.TypedColumn) bool {
		return c.IsOpen && c.Content == coltype.IDs && c.Texts.Words >= 2*c.Values()
	}
	if i := slices.IndexFunc(t.Columns, isTitle); i >= 0 && !informs {
		return []string{t.Columns[i].Name}
	}
	return columns
}

// inferredText returns the data.text for the documents that an earlier pass has found, or that the model of a warm start
// has. It is nil if there are none.
func (c *planCompiler) inferredText() *job.Text {
	s := &c.spec
	if s.Findings != nil && s.Findings.Texts != nil {
		return job.InferredText(s.Findings.Texts, s.Rows)
	}
	if s.Text != nil || s.Rules.IsFrozen() || !s.Automatic() || c.plan.sparse {
		return nil
	}
	e, _ := feature.UnpackEarlier(s.Earlier) // warmStart reports an error
	if e == nil || e.Transform == nil || len(e.Transform.Definition().Config.Text) == 0 {
		return nil
	}
	return job.InferredText(e.Transform.Definition().Config.Text, s.Rows)
}

// documentDecisions tells of the columns of documents that the job has not named as text.
func documentDecisions(columns []string, rows int64) []coltype.Decision {
	return buffer.Map(columns, func(name string) coltype.Decision {
		return coltype.Decision{Column: name, As: "text", Rows: rows, Why: fmt.Sprintf("its values are documents, so "+
			"their words are features: data.text sets how, and data.read={%s: %s} keeps them whole", name, cell.AsCategory)}
	})
}
