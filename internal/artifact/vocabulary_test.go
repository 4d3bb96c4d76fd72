package artifact

import (
	"testing"

	"parley/internal/process/panics"
)

func TestSaveDerivesTheVocabulary(t *testing.T) {
	const transform = `{"version":1,"recipe":{"features":[{"kind":"category","parts":[{"name":"c","column":"c"}]}]},` +
		`"blocks":[{"values":["a","b\n"],"other":true}],"columns":3}`
	const want = "c=a\nc=b\\n\nc=(other)\n"
	like, dir := earlierModel(t, true, "x", "y", "z"), t.TempDir()
	fill := func(w *Writer) error { return w.Float32(make([]float32, like.Layout().Keys())) }
	panics.Must(Save(dir, like, map[string][]byte{TransformFile: []byte(transform)}, fill, false))
	m := panics.Must(Verify(dir))
	written, inMemory := panics.Must(m.Read(VocabularyFile)), VocabularyOf(panics.Must(m.Transform()))
	if string(written) != want || string(inMemory) != want {
		t.Errorf("the vocabularies are %q and %q", written, inMemory)
	}
}

func TestNamesAreTheLines(t *testing.T) {
	for _, text := range []string{"", "\n", "a", "a\n", "a\n\nbc", "\na\n\n"} {
		names, want := NamesIn([]byte(text)), lines([]byte(text))
		if names.Len() != len(want) {
			t.Fatalf("%q has %d names", text, names.Len())
		}
		for i := range want {
			if string(names.At(i)) != string(want[i]) {
				t.Errorf("name %d of %q is %q", i, text, names.At(i))
			}
		}
	}
}
