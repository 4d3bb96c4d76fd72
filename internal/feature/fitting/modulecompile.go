package fitting

import (
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// module compiles the inputs of a user's model, in place of features and readings.
func (c *planCompiler) module() {
	m, r := c.spec.Module, &c.plan.config
	c.plan.whyRest = whyNoArgument
	c.plan.tables = m.dictionaries()
	arguments := m.Arguments
	if arguments == nil {
		arguments = c.presumedArguments()
	}
	if c.lacksOnlyInput(m.Arguments) {
		return
	}
	c.checkModuleKeys(arguments)
	for _, a := range arguments {
		c.argument(a)
	}
	if c.Failed() {
		return
	}
	if m.Arguments != nil && !r.HasModule() {
		c.Fault("model", "reads no column of the data: name columns as the arguments of its functions; the columns are %s",
			feature.ListOf(c.Columns))
	}
	c.standardizedInputs()
	c.inputReadings()
}

// lacksOnlyInput records a fault if the model predicts from a single argument that is no column. It is probably
// meant to get all columns, so the further faults that the job's columns are no arguments would mislead.
func (c *planCompiler) lacksOnlyInput(arguments []usermodel.Argument) bool {
	inputs := (&usermodel.Module{Arguments: arguments}).Forward().Arguments
	if len(inputs) != 1 {
		return false
	}
	name := inputs[0].Name
	if inputs[0].Optional || c.Index.Has(name) || c.Index.Elements(name) != nil {
		return false
	}
	c.Fault("the model's argument "+name, "no column %q; %s\nIf a PyTorch module passes %[1]s on as a dictionary of "+
		"columns, name it batch. If it is a matrix of several columns, take these as arguments, and join them with "+
		"torch.stack", name, feature.Suggest(name, c.Columns))
	return true
}

// presumedArguments returns the columns that the job file says the model reads.
func (c *planCompiler) presumedArguments() []usermodel.Argument {
	names := c.spec.Module.Columns()
	for _, f := range c.spec.Features {
		names = append(names, slices.DeleteFunc(slices.Clone(f.Columns()), c.isPattern)...)
	}
	slices.Sort(names)
	return buffer.Map(slices.Compact(names), func(name string) usermodel.Argument { return usermodel.Argument{Name: name} })
}

// checkModuleKeys records a fault for each column of model.tables and model.lengths that the model does not read.
func (c *planCompiler) checkModuleKeys(arguments []usermodel.Argument) {
	var names []string
	for _, a := range arguments {
		names = append(names, a.Name)
	}
	check := func(path, column string) {
		if !slices.Contains(names, column) {
			c.Fault(path, "%s is no argument of the model, whose arguments are %s: correct the name, or remove it",
				column, feature.ListOf(names))
		}
	}
	m := c.spec.Module
	for _, name := range sortedKeys(m.Tables) {
		for _, column := range m.Tables[name] {
			check("model.tables."+name, column)
		}
	}
	for _, column := range sortedKeys(m.Lengths) {
		check("model.lengths."+column, column)
	}
}

// argument adds the input of an argument, unless that is optional and has no column.
func (c *planCompiler) argument(a usermodel.Argument) {
	m := c.spec.Module
	in := feature.ModuleInput{Input: usermodel.Input{Name: a.Name, LossOnly: a.LossOnly, Length: m.Lengths[a.Name]}}
	in.List = in.Length > 0
	in.Optional = a.Optional && !a.LossOnly && !c.spec.Rules.IsFrozen()
	isVector := c.Index.Elements(a.Name) != nil
	isAbsent := !isVector && !c.Index.Has(a.Name) || c.spec.Read[a.Name] == cell.AsIgnored
	switch {
	case a.Optional && isAbsent && !m.KeepsLists(a.Name):
		return
	case isVector && m.KeepsLists(a.Name):
		c.Fault("the model's argument "+a.Name, "the data has the columns %s and so on, which cannot be a list or index a "+
			"table: store them as one column of lists", table.Element(a.Name, 0))
	case isVector:
		in.Length = len(c.addVector(a.Name, true))
	default:
		c.Has("the model's argument "+a.Name, a.Name)
	}
	if name := m.tableOf(a.Name); name != "" {
		in.Type = usermodel.ID
		in.Dictionary = slices.IndexFunc(c.plan.tables, func(tables []string) bool { return slices.Contains(tables, name) })
	}
	c.plan.config.Inputs = append(c.plan.config.Inputs, in)
}

// standardizedInputs compiles data.features, which are all numeric.
func (c *planCompiler) standardizedInputs() {
	r := &c.plan.config
	_, listed, _ := c.entries()
	for _, e := range listed {
		path, i := e.path+".numeric", r.InputOf(e.Numeric)
		switch {
		case i < 0 && c.spec.Module.Arguments == nil:
		case i >= 0 && r.Inputs[i].Type == usermodel.ID:
			c.Fault(path, "%s has the ids of a table in model.tables, so it cannot be standardized: remove it", e.Numeric)
		case i >= 0 && r.Inputs[i].List:
			c.Fault(path, "%s is a list in model.lengths, which cannot be standardized: remove it", e.Numeric)
		case i >= 0:
			r.Inputs[i].Type = usermodel.Float
			c.numeric(e.path, e.Feature)
		case c.Has(path, e.Numeric):
			c.Fault(path, "%s is no argument of the model: name it in one of the model's functions, or remove it", e.Numeric)
		}
	}
	for i := range r.Features {
		r.Features[i].Standardize = true
		r.Features[i].Binary = true
	}
	c.repeated()
}

// inputReadings compiles data.read, or the column types of an earlier pass.
func (c *planCompiler) inputReadings() {
	r := &c.plan.config
	for _, name := range sortedKeys(c.spec.Read) {
		reading, separator := c.spec.Read[name].CutSeparator()
		if i := r.InputOf(name); i >= 0 {
			r.Inputs[i].Separator = separator
		}
		if reading == cell.Undecided { // lists of ids
			continue
		}
		path := "data.read." + name
		columns := c.Index.Elements(name)
		if columns == nil && c.Has(path, name) {
			columns = []string{name}
		}
		for _, column := range columns {
			if i := r.InputOf(column); i >= 0 && !c.readInput(path, &r.Inputs[i], column, reading) {
				break
			} else if i >= 0 || reading.HasFormat() {
				r.Read = with(r.Read, column, reading)
			}
		}
	}
}

// readInput gives an input the type that the reading of one of its columns implies, and reports whether there is one.
func (c *planCompiler) readInput(path string, in *feature.ModuleInput, column string, reading cell.Reading) bool {
	switch {
	case in.Type == usermodel.ID && reading == cell.AsCategory:
	case in.Type == usermodel.ID:
		c.Fault(path, "%s has the ids of a table in model.tables, so it cannot be read as %s: remove one of the two",
			in.Name, reading)
		return false
	case reading == cell.AsInteger && in.Type != usermodel.Float:
		in.Type = usermodel.Integer
	case reading.IsNumber() && (!in.List || !reading.HasFormat()), reading.IsTime() && c.plan.config.IsNumeric(column):
		in.Type = usermodel.Float
	default:
		c.Fault(path, "the model's argument %s cannot be read as %s: use number, or name it in model.tables if it has ids",
			in.Name, reading)
		return false
	}
	return true
}
