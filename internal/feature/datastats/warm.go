package datastats

import (
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
)

// keepEarlier gives the manifest of a warm start the columns and classes of the earlier model that
// the new rows lack. Those of tables are in the transform.
func keepEarlier(m *plan.Manifest, e *feature.WarmStartModel) {
	if e == nil {
		return
	}
	m.Earlier = &plan.WarmStartInfo{Clip: e.Clip}
	keepClasses(m, e)
	m.Warnings = slices.Concat(m.Warnings, absentClasses(m))
	if !m.Sparse || m.Hashed || e.Columns == 0 {
		return
	}
	column, lacking := e.Place(m.Names, m.ZeroBased)
	m.Earlier.Words = lacking
	if m.Names != nil {
		m.Columns = max(m.Columns, int64(len(m.Names)+len(lacking)))
	} else {
		m.Columns = max(m.Columns, int64(column(uint32(e.Columns-1)))+1)
	}
}

// keepClasses lists all classes of the earlier model, those that the new rows lack with 0 rows. It
// leaves labels as they are if the model lacks one of them: the job is rejected then.
func keepClasses(m *plan.Manifest, e *feature.WarmStartModel) {
	if m.MoreLabels || len(e.Labels) == 0 {
		return
	}
	all, named := make([]plan.Label, len(e.Labels)), map[string]int{}
	for k, value := range e.Labels {
		all[k].Value = value
		if e.LabelNames != nil {
			all[k].Name, named[e.LabelNames[k]] = e.LabelNames[k], k
		}
	}
	for _, l := range m.Labels {
		k, ok := named[l.Name]
		if l.Name == "" && e.LabelNames == nil {
			k, ok = slices.BinarySearch(e.Labels, l.Value)
		}
		if !ok {
			return
		}
		all[k].Rows, all[k].File, all[k].Line = l.Rows, l.File, l.Line
	}
	m.Labels = all
}

// absentClasses warns of the classes that only the earlier model has.
func absentClasses(m *plan.Manifest) []param.Warning {
	names := buffer.Map(m.AbsentClasses(), func(k int) string { return m.Labels[k].Text() })
	if names == nil {
		return nil
	}
	return []param.Warning{param.Warningf("init_classes_absent", "no training row has the class %s of model.init. The model keeps it, but cannot learn to distinguish it from the others in the new data: add rows of all classes", someOf(names))}
}
