package iceberg

import (
	"cmp"
	"context"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/datashard/connector/lake"
	"parley/internal/param"
)

// metadataDir is the directory of the metadata.
const metadataDir = "metadata"

// hint is the file in which a table without a catalog names its current metadata file.
const hint = "version-hint.text"

// metadataName matches v3.metadata.json and 00003-UUID.metadata.json, also if they are
// compressed.
var metadataName = regexp.MustCompile(`^(?:v(\d+)|(\d+)-.*?)(?:\.gz)?\.metadata\.json(?:\.gz)?$`)

// metadataVersions are the names of the metadata files of a directory, by their numbers.
type metadataVersions map[int64][]string

func versionsOf(names []string) metadataVersions {
	all := metadataVersions{}
	for _, name := range slices.Sorted(slices.Values(names)) {
		if m := metadataName.FindStringSubmatch(name); m != nil {
			if n, err := strconv.ParseInt(cmp.Or(m[1], m[2]), 10, 64); err == nil {
				all[n] = append(all[n], name)
			}
		}
	}
	return all
}

// find reads the table's current metadata file: the one at path if that is given, else the one that the version hint
// leads to, else the one with the highest number.
func find(ctx context.Context, folder lake.Directory, path string) (*metadata, []param.Warning, error) {
	if path != "" {
		m, err := load(ctx, folder, path)
		return m, nil, err
	}
	names, err := folder.List(ctx, metadataDir)
	if err != nil {
		return nil, nil, err
	}
	all := versionsOf(names)
	var word string
	if slices.Contains(names, hint) {
		text, _, err := lake.Read(ctx, folder, metadataDir+"/"+hint)
		if err != nil {
			return nil, nil, err
		}
		word = strings.TrimSpace(string(text))
	}
	var m *metadata
	if word != "" { // a writer that has died may have left the hint empty
		m, err = all.hinted(ctx, folder, word)
	} else {
		m, err = all.highest(ctx, folder)
	}
	if err != nil {
		return nil, nil, err
	}
	warnings, err := all.checkOthers(ctx, folder, m)
	return m, warnings, err
}

// hinted reads the metadata file that the version hint names, or the last of its consecutive successors. The hint may
// lag, because a table without a catalog commits by renaming a file to vN.metadata.json, and updates the hint
// afterwards on a best-effort basis.
func (v metadataVersions) hinted(ctx context.Context, folder lake.Directory, word string) (*metadata, error) {
	committed := func(name string) bool { return strings.HasPrefix(name, "v") }
	for _, n := range slices.Sorted(maps.Keys(v)) {
		for _, name := range v[n] {
			if !strings.HasPrefix(name, "v"+word+".") && name != word && !strings.HasPrefix(name, word+".metadata.json") {
				continue
			}
			for ; committed(name) && slices.ContainsFunc(v[n+1], committed); n++ {
				name = v[n+1][slices.IndexFunc(v[n+1], committed)]
			}
			return load(ctx, folder, metadataDir+"/"+name)
		}
	}
	return nil, param.Errorf(param.Invalid, "%s: %s/%s names version %q of the Iceberg table, whose metadata file is missing: copy the table again, or give the path of a metadata file", folder.Name(), metadataDir, hint, word)
}

// highest reads the file with the highest number. When two writers have the same number, one of
// the files was never committed. Only a catalog knows which.
func (v metadataVersions) highest(ctx context.Context, folder lake.Directory) (last *metadata, err error) {
	if len(v) == 0 {
		return nil, param.Errorf(param.Invalid, "%s: the Iceberg table has no metadata file: copy the table again", folder.Name())
	}
	for _, name := range v[slices.Max(slices.Collect(maps.Keys(v)))] {
		m, err := load(ctx, folder, metadataDir+"/"+name)
		if err != nil {
			return nil, err
		}
		if last == nil || m.Updated > last.Updated {
			last = m
		}
	}
	return last, nil
}

// others returns the metadata files that may belong to a different table than m. A table that is dropped and created
// again leaves its files behind, and the numbering restarts. Reading all files would be slow, so only the likely last
// file of each table is returned: a table's numbers are consecutive, so one ends where the next number has fewer files.
// The files with the lowest number are returned too, in case a table ends just where another begins.
func (v metadataVersions) others(m *metadata) (names []string) {
	own := map[string]bool{path.Base(m.path): true}
	for _, entry := range m.Earlier {
		own[path.Base(entry.File)] = true
	}
	for i, n := range slices.Sorted(maps.Keys(v)) {
		if i == 0 || len(v[n+1]) < len(v[n]) {
			names = append(names, v[n]...)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return own[name] })
}

// checkOthers rejects m if another table was written to the directory later. It warns of an earlier
// table, and of a later file of the same one.
func (v metadataVersions) checkOthers(ctx context.Context, folder lake.Directory, m *metadata) ([]param.Warning, error) {
	const remedy = "name the catalog, or give the path of the metadata file"
	var warning string
	for _, name := range v.others(m) {
		other, err := load(ctx, folder, metadataDir+"/"+name)
		if kind := param.KindOf(err); kind == param.Corrupt || kind == param.Invalid {
			continue // left by a writer that died, or removed meanwhile
		}
		if err != nil {
			return nil, err
		}
		foreign := other.UUID != m.UUID && other.UUID != "" && m.UUID != ""
		switch later := other.Updated > m.Updated; {
		case foreign && later:
			return nil, param.Errorf(param.Invalid, "%s: has two Iceberg tables, as when one was dropped and created again: %s belongs to one, and the later %s to the other: %s", folder.Name(), m.path, other.path, remedy)
		case foreign:
			warning = other.path + " belongs to another, earlier table in the same directory"
		case later:
			warning = other.path + " was written later, and may have been committed"
		}
	}
	if warning == "" {
		return nil, nil
	}
	return []param.Warning{param.Warningf("table_version_uncertain", "%s: the Iceberg table is read from %s, but %s: to be sure, %s", folder.Name(), m.path, warning, remedy)}, nil
}
