package custom

import (
	"fmt"
	"math"
	"slices"

	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/report/display"
	"parley/internal/usermodel"
)

// keyMap says which keys the tables and the dense tensors of a model have. It follows from kind.Sections.
type keyMap struct {
	module *usermodel.Module
	tables []tableKeys // in the order of their keys
	// dense is the first key after the tables. The trained parameters come first, then the buffers, and then the frozen
	// tensors. trained and changing count the keys up to the end of the first two groups, and all those of the three.
	dense                  param.Key
	trained, changing, all int
	tensorAt               []int // by Module.Tensors: the first key of each, counted from dense
}

// tableKeys is a table with its keys.
type tableKeys struct {
	usermodel.Table // with the Spread at its true size
	param.Span
	position   int // in Module.Tables
	dictionary int // in Encoding.Dictionaries
}

func newKeyMap(module *usermodel.Module) *keyMap {
	k := &keyMap{module: module, tensorAt: make([]int, len(module.Tensors))}
	positions := map[string]int{}
	for i, t := range module.Tensors {
		positions[t.Name] = i
	}
	for _, section := range kind.Sections(module) {
		for _, tensor := range section.Tensors {
			if section.Width > 0 {
				k.addTable(&tensor)
				continue
			}
			k.tensorAt[positions[tensor.Name]] = k.all
			k.all += tensor.Elements()
		}
		if section.Role == usermodel.Parameter {
			k.trained = k.all
		}
		if section.Role != usermodel.Frozen {
			k.changing = k.all
		}
	}
	return k
}

func (k *keyMap) addTable(tensor *kind.Tensor) {
	at := slices.IndexFunc(k.module.Tables, func(t usermodel.Table) bool { return t.TensorName() == tensor.Name })
	table, keys := k.module.Tables[at], param.Span{Lo: k.dense, Hi: k.dense + param.Key(tensor.Elements())}
	table.Spread, table.Scaling = table.SpreadAt(k.module.TableRows(table.Name)), ""
	k.tables = append(k.tables, tableKeys{Table: table, Span: keys, position: at, dictionary: k.module.DictionaryOf(table.Name)})
	k.dense = keys.Hi
}

// tensors returns the parts of values that belong to each of Module.Tensors. values begins with the key dense, and may
// end after the buffers. The frozen tensors are then nil.
func (k *keyMap) tensors(values []float32) [][]float32 {
	all := make([][]float32, len(k.tensorAt))
	for i, at := range k.tensorAt {
		if end := at + usermodel.Elements(k.module.Tensors[i].Shape); at < end && end <= len(values) {
			all[i] = values[at:end]
		}
	}
	return all
}

// namesOf returns the names of the dense tensors that have a role, in the order of their keys.
func (k *keyMap) namesOf(role usermodel.Role) []string {
	names := []string{}
	for _, section := range kind.Sections(k.module) {
		for _, tensor := range section.Tensors {
			if section.Width == 0 && section.Role == role {
				names = append(names, tensor.Name)
			}
		}
	}
	return names
}

// splitTables returns the parts of values that have a batch's rows of each of Module.Tables, and what follows them.
func (k *keyMap) splitTables(values []float32, b *modelBatch) (tables [][]float32, rest []float32) {
	tables = make([][]float32, len(k.tables))
	for _, t := range k.tables {
		n := len(b.tableRows[t.dictionary]) * t.Width
		tables[t.position], values = values[:n], values[n:]
	}
	return tables, values
}

// tableValues returns the number of values in a batch's rows of all tables.
func (k *keyMap) tableValues(b *modelBatch) (n int) {
	for _, t := range k.tables {
		n += len(b.tableRows[t.dictionary]) * t.Width
	}
	return n
}

// describeTables tells the user how the tables are sized and initialized. Many tables share one line.
func describeTables(module *usermodel.Module) []choice.Decision {
	const mostNamed = 6
	var sizes []string
	for _, t := range module.Tables {
		rows := module.TableRows(t.Name)
		sizes = append(sizes, fmt.Sprintf("%s %d×%d (spread %.3g)", t.Name, rows, t.Width, t.SpreadAt(rows)))
	}
	if sizes == nil {
		return nil
	}
	return []choice.Decision{choice.Decide("model.tables", display.Abbreviate(sizes, mostNamed),
		"the rows are drawn as the model's initializer would draw a table of this size")}
}

// describeAbsentColumns tells the user of optional arguments that have no column, since that may be a misspelling.
func describeAbsentColumns(module *usermodel.Module) (decisions []choice.Decision) {
	for _, a := range module.Arguments {
		isRead := func(in usermodel.Input) bool { return in.Name == a.Name }
		if module.Encoding != nil && !slices.ContainsFunc(module.Encoding.Inputs, isRead) {
			decisions = append(decisions, choice.Decide(a.Name, "absent", "the data has no such column, so the argument keeps its default"))
		}
	}
	return decisions
}

// initialValue returns the value with which a key of the table starts. The rows for missing and unseen ids start at the
// mean, since training may never touch them, and a random row would then give such ids an arbitrary prediction.
func (t *tableKeys) initialValue(key param.Key, random plan.FactorInitializer) float32 {
	offset, width := key-t.Lo, param.Key(t.Width)
	switch {
	case t.Padded && offset < width:
		return 0
	case offset < usermodel.FirstIDRow*width:
		return float32(t.Mean)
	case t.Normal:
		return float32(t.Mean + float64(t.Spread*t.standardNormal(key, random)))
	}
	// A uniform distribution within ±√3·s has the standard deviation s.
	return float32(t.Mean) + random.At(key, float64(math.Sqrt(3)*t.Spread))
}

// standardNormal draws from the standard normal distribution, within the table's bounds if it has any.
func (t *tableKeys) standardNormal(key param.Key, random plan.FactorInitializer) float64 {
	const mostTries = 5000 // the bounds of a PyTorch module admit at least one draw in 200
	for try := range uint64(mostTries) {
		z := random.Normal(key, try)
		if t.Bounds == nil || t.Bounds[0] <= z && z <= t.Bounds[1] {
			return z
		}
	}
	return t.Bounds[0]
}
