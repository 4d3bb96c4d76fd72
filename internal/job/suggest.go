package job

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"parley/internal/job/kind"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
)

// enumFault returns the message for a value that is not among the allowed ones.
func enumFault(value string, allowed []string) string {
	use := orList(allowed)
	if value == "" {
		return "must not be empty; use " + use
	}
	if strings.EqualFold(value, "gam") && slices.Equal(allowed, kind.Names(kind.All)) {
		return "gam is an option of the linear kinds; use a kind such as logistic or linear, and set model.gam=true"
	}
	if strings.EqualFold(value, "pca") && slices.Equal(allowed, kind.Names(kind.All)) {
		return "pca is an option of lsi; use that kind, and set model.center=true"
	}
	// Only data.read allows d/m/y.
	if strings.EqualFold(value, "text") && slices.Contains(allowed, "d/m/y") {
		return "text is not a column type; to make features of the words of a column, set data.text.field=COLUMN"
	}
	if meant := foreignValues[foldName(value)]; slices.Contains(allowed, meant) {
		return fmt.Sprintf("unknown value %q; did you mean %s?", value, meant)
	}
	best, least := "", typoLimit(value)+1
	for _, candidate := range allowed {
		if d := distance(value, candidate); d < least {
			best, least = candidate, d
		}
	}
	if best == "" && slices.Contains(allowed, "pinball") { // only model.loss has that value
		use += ", or write any other loss as model.loss.expression (docs/guides/losses.md)"
	}
	if best == "" {
		return fmt.Sprintf("unknown value %q; use %s", shorten(value), use)
	}
	return fmt.Sprintf("unknown value %q; did you mean %s?", shorten(value), best)
}

// orList joins alternatives: "a, b or c".
func orList(words []string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// modelKindOf returns the model kind that the tree of a job file names. Its Name is empty if there is no
// such kind.
func modelKindOf(tree *yamlNode) *kind.Kind {
	e := tree.find("model")
	if e != nil && e.value.shape == mapping {
		e = e.value.find("kind")
	}
	if e == nil {
		return kind.Of("")
	}
	return kind.Of(e.value.text)
}

// lossKeys are the keys that apply to a kind with its own training method only if they are among its TrainingKeys.
var lossKeys = []string{"optimizer", "model.l1", "model.l2", "model.penalize_bias", "run.epochs", "run.batch", "run.tolerance", "run.stop"}

// applies reports whether the key at path applies to a model kind. All keys apply to an unknown kind.
func applies(k *kind.Kind, path string) bool {
	contains := func(key string) bool { return strings.HasPrefix(path+".", key+".") }
	switch key, inModel := strings.CutPrefix(path, "model."); {
	case k.Name == "", slices.ContainsFunc(k.TrainingKeys, contains):
		return true
	case path == "optimizer":
		return applies(k, "optimizer.rate")
	case inModel && kind.With(key) != nil:
		_, has := k.Key(key)
		return has
	case path == "data.exposure":
		return k.HasLoss(func(l objective.Loss) bool { return l.Labels == objective.Counts })
	case path == "data.user" || path == "data.item":
		return k.IDsOnly
	case path == "model.init":
		return !k.NoWarmStart
	case path == "data.offset":
		return takesOffset(k)
	case path == "run.tolerance" || path == "model.l1" || path == "model.gam" || path == "model.interactions":
		return k.IsConvex()
	}
	return k.Method == "" || !slices.ContainsFunc(lossKeys, contains)
}

// unknownKey reports an entry that the mapping at path, of struct t, does not have. If the entry is a
// mapping itself, such as params: {lr: 0.1}, the keys in it that have a suggestion are reported too.
func (d *decoder) unknownKey(path string, e mappingEntry, t reflect.Type) {
	p := join(path, printable(e.key))
	if d.full() { // the fault is only counted
		d.add(e.at, p, "unknown key")
		return
	}
	hint := suggestKey(d.kind, path, e.key)
	if hint != "" {
		d.add(e.at, p, "unknown key; %s", hint)
		return
	}
	d.add(e.at, p, "unknown key; the keys here are %s", keyList(d.kind, path, t))
	for _, inner := range e.value.entries {
		if d.full() {
			return
		}
		if hint := suggestKey(d.kind, p, inner.key); hint != "" {
			d.add(inner.at, join(p, printable(inner.key)), "unknown key; %s", hint)
		}
	}
}

// Suggest returns which job key a name probably means, as "did you mean optimizer.rate?", or "". It is for
// names that were given outside a job, such as an unknown flag.
func Suggest(name string) string {
	unknown := kind.Of("")
	if typeAt(name) != nil {
		return didYouMean(unknown, name, "")
	}
	return suggestKey(unknown, "", name)
}

// suggestKey returns what was probably meant by an unknown key in the mapping at path, or "".
func suggestKey(k *kind.Kind, path, key string) string {
	if nested := join(path, key); strings.Contains(key, ".") && typeAt(nested) != nil {
		return fmt.Sprintf("a file has no dotted keys, write %s below %s", lastOf(nested), parentOf(nested))
	}
	if key == "min_count" && !strings.HasPrefix(path, "data.features") {
		return didYouMean(k, "data.min_count", "")
	}
	if rows := foreignKeysFor(k, lastOf(key)); rows != nil {
		row := rows[max(0, slices.IndexFunc(rows, func(row foreignKey) bool { return applies(k, row.key) }))]
		if row.key == "" {
			return row.note
		}
		return didYouMean(k, row.key, row.note)
	}
	best := nearestKey(k, path, key)
	if best == "" {
		return ""
	}
	if parentOf(best) == withoutIndexes(path) {
		best = join(path, lastOf(best))
	}
	return didYouMean(k, best, "")
}

// didYouMean suggests the key at path, with a note that may be empty.
func didYouMean(k *kind.Kind, path, note string) string {
	if !applies(k, path) {
		note = "it does not apply to model.kind " + k.Name
	}
	if note != "" {
		note = " (" + note + ")"
	}
	return "did you mean " + path + "?" + note
}

// nearestKey returns the path of the known key that key in the mapping at path is most likely a
// misspelling of, or "". Spelling counts most; then whether it applies to the model kind, then
// whether it belongs to the same mapping.
func nearestKey(k *kind.Kind, path, key string) string {
	best, least := "", 1<<30
	here := withoutIndexes(path)
	for _, candidate := range keyPaths("", reflect.TypeFor[Job]()) {
		d := wordDistance(key, lastOf(candidate))
		if d > typoLimit(key) {
			continue
		}
		cost := 4 * d
		if !applies(k, candidate) {
			cost += 3
		}
		if parentOf(candidate) != here {
			cost += 2
		}
		if cost < least {
			best, least = candidate, cost
		}
	}
	return best
}

// wordDistance is the edit distance of a key from a known one, or 1 if that is one of its words, as in batch_size.
func wordDistance(key, known string) int {
	if len(key) <= maxWord && slices.Contains(strings.FieldsFunc(key, func(r rune) bool { return r == '_' || r == '-' }), known) {
		return 1
	}
	return distance(key, known)
}

// keyList lists the keys of the mapping at path, of struct t, that apply to a model kind.
func keyList(k *kind.Kind, path string, t reflect.Type) string {
	var keys []string
	for _, f := range fieldsOf(t) {
		if applies(k, join(path, f.key)) {
			keys = append(keys, f.key)
		}
	}
	if keys == nil {
		return "none for model.kind " + k.Name
	}
	return strings.Join(keys, ", ")
}

// typoLimit is the distance up to which a word counts as a misspelling.
func typoLimit(word string) int { return max(1, min(3, len(word)/3)) }

// maxWord is the length up to which a word is compared with the known ones.
const maxWord = 32

// distance is Distance, or a large number if a is too long to compare.
func distance(a, b string) int {
	if len(a) > maxWord {
		return 1 << 20
	}
	return Distance(a, b)
}

// Distance returns the case-insensitive edit distance with transpositions (optimal string alignment), in quadratic
// time.
func Distance(a, b string) int {
	a, b = strings.ToLower(a), strings.ToLower(b)
	var before []int
	above := buffer.Sequence[int](len(b) + 1)
	for i := 1; i <= len(a); i++ {
		row := make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			changed := 1
			if a[i-1] == b[j-1] {
				changed = 0
			}
			row[j] = min(above[j]+1, row[j-1]+1, above[j-1]+changed)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, above = above, row
	}
	return above[len(b)]
}
