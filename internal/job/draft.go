package job

import (
	"bytes"
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"

	"parley/internal/job/kind"
)

// draftName stands for the file of a drafted job, in messages and as a file of the working directory.
const draftName = "drafted job"

// Given decodes the overrides alone, without a job file or defaults, so that a drafted job can respect what the user
// has set. The result is not a valid job: only the keys, their types and the model kind are checked.
func Given(overrides []string) (*Job, error) {
	r := newFaultCollector(textSource{name: draftName, overrides: normalizeOverrides(overrides)})
	tree, j := &yamlNode{shape: mapping}, new(Job)
	r.override(tree)
	r.at = map[string]textPosition{}
	d := decoder{faultCollector: r, kind: modelKindOf(tree)}
	d.mapping("", tree, reflect.ValueOf(j).Elem())
	if j.Model.Kind != d.kind.Name {
		r.add(r.at["model.kind"], "model.kind", "%s", enumFault(j.Model.Kind, kind.Names(kind.All)))
	}
	if j.Data.Text != nil && !r.given("data.text.field") {
		j.Data.Text.Field = nil
	}
	return j, r.err()
}

// LoadDraft is Load for a text whose paths are relative to the working directory. It also returns a job file for the
// output directory, which has the overrides and absolute paths, and no secrets.
func LoadDraft(text []byte, overrides []string, detect Detector) (j *Job, file []byte, err error) {
	if j, err = LoadText(draftName, text, overrides, detect); err != nil {
		return nil, nil, err
	}
	given, err := Given(overrides)
	if err != nil {
		return nil, nil, err
	}
	if file, err = Rewrite(text, slices.Concat(overrides, j.pathOverrides(given))); err != nil {
		return nil, nil, err
	}
	again, err := LoadText(filepath.Join(j.Output, draftName), file, nil, detect)
	if err != nil || !bytes.Equal(again.Canonical(), j.Canonical()) {
		return nil, nil, errors.Join(unreadable(draftName, "cannot be saved with these overrides; write a job file"), err)
	}
	file, err = Rewrite(file, j.Public().pathOverrides(given))
	return j, file, err
}

// pathOverrides returns the overrides that make the paths of a drafted job independent of the working directory.
func (j *Job) pathOverrides(given *Job) (overrides []string) {
	isDefault := map[string]bool{
		checkpointsKey: j.Run.Checkpoint.To == DefaultCheckpoints(j.Output),
		stageKey:       given.Data.Stage == "",
	}
	for _, p := range j.addresses() {
		switch {
		case p.key == outputKey && !p.isURLOrEmpty():
			overrides = append(overrides, "output=.")
		case *p.path != "" && !isDefault[p.key]:
			overrides = append(overrides, p.key+"="+strconv.Quote(*p.path))
		}
	}
	if t := given.Data.Text; t != nil && t.Stop.File != "" && !isHome(t.Stop.File) {
		full, _ := filepath.Abs(t.Stop.File) // load has read it
		overrides = append(overrides, stopFileKey+"="+full)
	}
	return overrides
}
