package datashard

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard/format/document"
	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/plan"
)

// fitFolder returns the manifest and the terms of a topic model's job on a folder.
func fitFolder(t *testing.T, files map[string]string, overrides ...string) (*plan.Manifest, string) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	files["../job.yaml"], files["../stop.txt"] = "{data: docs, model: {kind: nmf, topics: 1}, output: out}", "Mond # katze\n"
	for name, content := range files {
		path := filepath.Join(dir, "docs", name)
		check(os.MkdirAll(filepath.Dir(path), 0o755))
		check(os.WriteFile(path, []byte(content), 0o644))
	}
	j, err := job.Load(filepath.Join(dir, "job.yaml"), overrides)
	check(err)
	j, err = job.Decode(j.Canonical())
	check(err)
	s := j.Data.Train
	sc, err := Open(t.Context(), Source{Path: s.Path, Format: s.Format, Encoding: s.Encoding, Where: s.Where, Spec: datastats.SpecFor(j)}, Options{})
	check(err)
	defer sc.Close()
	rows, err := sc.Describe(t.Context())
	check(err)
	var transform feature.Transform
	check(json.Unmarshal(rows.Manifest().Transform, &transform))
	return rows.Manifest(), strings.Join(transform.Layout().Names(), "|")
}

func TestFolderOfDocuments(t *testing.T) {
	m, terms := fitFolder(t, map[string]string{
		"a/plain": "moon\nrocket\n", "a/b/wide": "\xFF\xFE\xF6\x00l\x00", "a/western": "caf\xE9 moon", "c/other": "comet",
		"a/empty": "", "a/image": "PNG\x00\x00\x01", "a/paper": "%PDF-1.4", "a/.git/config": "secret",
	}, "data.train.where=folder != 'c'", "data.train.encoding=windows-1252")
	if m.Rows != 3 || terms != "café|moon|rocket|öl" {
		t.Errorf("%d rows with the terms %s", m.Rows, terms)
	}
	for _, name := range []string{"empty", "image", "paper", ".git"} {
		if !strings.Contains(fmt.Sprint(m.Warnings), "a/"+name) {
			t.Errorf("%s is not named in %v", name, m.Warnings)
		}
	}
}

func TestVocabularyKeys(t *testing.T) {
	text := strings.Repeat("Die Katzen und der Mond, die Katze nicht, 12, Katzen in New York. ", 5)
	for keys, want := range map[string]string{
		"":                                      "12|katze|katzen|mond|new|york",
		"min_df: 1":                             "12|der|die|in|katze|katzen|mond|new|nicht|und|york",
		"stop: [Die, der, in, und]":             "12|katze|katzen|mond|new|nicht|york",
		"stop: {file: stop.txt, keep: [nicht]}": "12|katze|katzen|new|nicht|york",
		"stop: german, numbers: false":          "katze|katzen|mond|new|york",
		"stem: true, phrases: true":             "12|katzen|mond|new york",
		"stem: true, phrases: true, stop: {language: german, words: [katze]}": "12|mond|new york",
		"ngrams: [2, 2], max_terms: 1, stop: auto":                            "12 katzen",
	} {
		if _, got := fitFolder(t, map[string]string{"a.txt": text}, "data.text={"+keys+"}"); got != want {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
	}
}

func TestDocumentsInABucket(t *testing.T) {
	dir := t.TempDir()
	for i := range 2*document.BatchFiles + 1 {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), fmt.Append(nil, "note\nnumber ", i), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	hashes := map[string]int64{}
	for _, path := range []string{dir, "s3://bucket/" + filepath.Base(dir) + "/"} {
		sc, err := Open(t.Context(), Source{Path: job.Location(path)}, Options{Remote: bucket(filepath.Dir(dir))})
		if err != nil {
			t.Fatal(err)
		}
		defer sc.Close()
		scan, err := sc.Scan(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		hashes[scan.Manifest.SHA256] = scan.Manifest.Rows
	}
	if len(hashes) != 1 {
		t.Errorf("the rows differ: %v", hashes)
	}
}
