package datashard

import (
	"maps"
	"slices"

	"parley/internal/param"
	"parley/internal/table"
)

// selects reports whether a column is read.
func (d *Dataset) selects(name string) bool {
	return len(d.source.Select) == 0 || slices.Contains(d.source.Select, name)
}

// allKinds returns the kinds of columns for the manifest.
func (d *Dataset) allKinds() map[string]string {
	if d.dropped == nil {
		return d.kinds
	}
	all := maps.Clone(d.dropped)
	maps.Copy(all, d.kinds)
	return all
}

// selectKeys notes the keys of the directories that files are in, and leaves out those that are not
// selected.
func (d *Dataset) selectKeys(found []fileLocation) {
	for i := range found {
		p := &found[i]
		p.allKeys, p.allValues = p.keys, p.values
		var keys, values []string
		for k, key := range p.keys {
			if d.selects(key) {
				keys, values = append(keys, key), append(values, p.values[k])
			}
		}
		p.keys, p.values = keys, values
	}
	d.keyNames = found[0].keys
}

// checkSelected rejects selected columns that are not there.
func (d *Dataset) checkSelected(layouts []*fileLayout) error {
	if len(d.source.Select) > 0 && d.format.sparse {
		return param.Errorf(param.Invalid, "%s: has sparse rows, which have no named columns to select: remove select", d.source.Path)
	}
	for _, name := range d.source.Select {
		if !slices.Contains(d.names, name) {
			return widestOf(layouts).Unpacked.lacks(d.source.Path, name)
		}
	}
	return nil
}

// lacks is the error of a column that is selected, and is not there or cannot be read.
func (u *unpackedInfo) lacks(path, name string) error {
	if slices.Contains(u.Schema, name) {
		return param.Errorf(param.Invalid, "%s: the selected column %s cannot be read%s", path, table.Quote(name), u.hint())
	}
	hint := ""
	if len(u.Schema) > 0 {
		hint = " (the columns are " + nameList(u.Schema) + ")"
	}
	return param.Errorf(param.Invalid, "%s: the selected column %s does not exist%s: correct select", path, table.Quote(name), hint)
}
