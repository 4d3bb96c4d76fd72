package job

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
)

// StopWords selects the words that are left out of documents.
type StopWords struct {
	Language string   `json:"language" jsonschema:"enum=none,enum=auto,enum=arabic,enum=chinese,enum=czech,enum=danish,enum=dutch,enum=english,enum=finnish,enum=french,enum=german,enum=hindi,enum=hungarian,enum=indonesian,enum=italian,enum=japanese,enum=korean,enum=norwegian,enum=portuguese,enum=romanian,enum=russian,enum=spanish,enum=swedish,enum=turkish,default=none" jsonschema_description:"Language of the stop word list; auto detects it, and is the default of topic models."`
	Words    []string `json:"words,omitempty" jsonschema:"minLength=1" jsonschema_description:"Additional stop words, in any case."`
	// Load moves the words of File to Words, so that no other node has to read it.
	File string   `json:"file,omitempty" jsonschema:"minLength=1" jsonschema_description:"Local UTF-8 file with additional stop words; # begins a comment."`
	Keep []string `json:"keep,omitempty" jsonschema:"minLength=1" jsonschema_description:"Words that are kept although a list has them."`
}

const stopFileKey = "data.text.stop.file"

// Is reports whether s is one of the languages, without changes to its list.
func (s StopWords) Is(languages ...string) bool {
	return slices.Contains(languages, s.Language) && len(s.Words)+len(s.Keep) == 0 && s.File == ""
}

// stopFields is StopWords without its methods.
type stopFields StopWords

// MarshalJSON writes a language alone as a string.
func (s StopWords) MarshalJSON() ([]byte, error) {
	if s.Is(s.Language) {
		return json.Marshal(s.Language)
	}
	return json.Marshal(stopFields(s))
}

// UnmarshalJSON reads a string or an object.
func (s *StopWords) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, &s.Language)
	}
	return json.Unmarshal(text, (*stopFields)(s))
}

// readFile replaces File, which is relative to folder, by its words. It returns what is wrong with it, or "".
func (s *StopWords) readFile(folder string) (fault string) {
	path, err := AtHome(s.File)
	if err != nil {
		return err.Error()
	}
	path = resolvePath(folder, path)
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > maxBytes/4 {
		return printable(path) + " is not a local file of up to 256 KiB; give the path of a list of words"
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "cannot be read: " + err.Error()
	}
	for line := range strings.Lines(strings.TrimPrefix(string(text), "\uFEFF")) {
		line, _, _ = strings.Cut(line, "#")
		s.Words = append(s.Words, strings.Fields(line)...)
	}
	if !utf8Text(strings.Join(s.Words, " ")) {
		return printable(path) + " is not UTF-8 text; convert it, for example with iconv"
	}
	s.File = ""
	return ""
}
