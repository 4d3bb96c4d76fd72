package checkpoint

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"parley/internal/param"
)

// saveOn makes a complete checkpoint whose first part stands on that of another version.
func saveOn(s Store, v, whole param.Version) error {
	parts, err := writeParts(s, v, 2)
	if err != nil {
		return err
	}
	if v != whole {
		earlier, err := writeParts(s, whole, 1) // the same bytes again
		if err != nil {
			return err
		}
		parts[0].On = &BasePart{Dir(job, whole), earlier[0]}
	}
	return Commit(context.Background(), s, Dir(job, v), manifestOf(v, parts))
}

// TestEarlier: parts that others stand on stay when their checkpoint goes, and there is
// always one that does not need the file that the newest ones have in common.
func TestEarlier(t *testing.T) {
	s := Folder(t.TempDir())
	for _, step := range []struct {
		v, whole param.Version
		want     []param.Version
	}{
		{10, 10, []param.Version{10}},
		{20, 10, []param.Version{10, 20}},
		{30, 10, []param.Version{20, 30}}, // there is none without the part of 10
		{40, 40, []param.Version{30, 40}},
		{50, 40, []param.Version{30, 40, 50}},
		{60, 40, []param.Version{30, 50, 60}},
		{70, 70, []param.Version{60, 70}},
	} {
		if err := saveOn(s, step.v, step.whole); err != nil {
			t.Fatal(err)
		}
		left, err := Prune(t.Context(), s, job, 2)
		if err != nil {
			t.Fatal(err)
		}
		found, damaged, err := Complete(t.Context(), s)
		if err != nil || damaged != nil {
			t.Fatal(damaged, err)
		}
		for _, all := range [][]Entry{left, found} {
			var got []param.Version
			for _, e := range all {
				got = append(got, e.Manifest.Version)
			}
			if !slices.Equal(got, step.want) {
				t.Errorf("at %d there are %d, not %d", step.v, got, step.want)
			}
		}
	}
	names, err := s.List(t.Context(), "")
	if err != nil || slices.ContainsFunc(names, func(n string) bool { return strings.HasPrefix(n, Dir(job, 10)) }) {
		t.Error("what nobody needs is there still:", names, err)
	}
}

// TestEarlierIsGone: a checkpoint without a part that it stands on is none, and names it.
func TestEarlierIsGone(t *testing.T) {
	s := Folder(t.TempDir())
	if err := errors.Join(saveOn(s, 10, 10), saveOn(s, 20, 10)); err != nil {
		t.Fatal(err)
	}
	found, _, err := Complete(t.Context(), s)
	if err != nil || len(found) != 2 {
		t.Fatal(found, err)
	}
	name := Dir(job, 10) + "/" + found[0].Manifest.Parts[0].File
	if err := s.Remove(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	found, damaged, err := Complete(t.Context(), s)
	if err != nil || len(found) != 0 || len(damaged) != 2 || !strings.Contains(damaged[1].Error(), name) {
		t.Error(found, damaged, err)
	}
}

// TestEarlierMustBeWhole: no chains, no other range, nothing of the same folder.
func TestEarlierMustBeWhole(t *testing.T) {
	s := Folder(t.TempDir())
	parts, err := writeParts(s, 1, 2)
	if err != nil {
		t.Fatal(err)
	}
	for say, on := range map[string]*BasePart{
		"not a checkpoint name": {"..", parts[0]},
		"invalid part":          {Dir(job, 0), Part{File: "../x", Bytes: 1}},
		"range 1 of":            {Dir(job, 0), parts[1]},
		"000001-3f2a, wh":       {Dir(job, 1), parts[0]},
		"000000-3f2a, wh":       {Dir(job, 0), Part{File: "x", Bytes: 1, On: &BasePart{}}},
	} {
		wrong := slices.Clone(parts)
		wrong[0].On = on
		if err := Commit(t.Context(), s, Dir(job, 1), manifestOf(1, wrong)); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), say) {
			t.Errorf("%s: %v", say, err)
		}
	}
}
