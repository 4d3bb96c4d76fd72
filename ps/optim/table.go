package optim

// tableRule is a gradient rule that changes only the rows that a round touches. The sparse store of a range passes no
// other rows to a lazy rule, so they get no penalty either.
type tableRule struct{ Rule }

func (tableRule) Lazy() bool { return true }

// ForTables returns the form of a gradient rule for the embedding tables of a user's own model. It updates them as
// PyTorch's optimizers for sparse gradients do, so a worker that takes the steps itself (Replace) has the same formula.
func ForTables(rule Rule) Rule {
	if r, ok := rule.(adam); ok {
		r.sparse = true
		rule = r
	}
	return tableRule{rule}
}
