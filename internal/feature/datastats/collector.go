package datastats

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/internal/diagnostics/drift"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/text/lexicon"
)

// UnitStats holds the statistics of one unit of a dataset.
type UnitStats struct {
	Fit   *fitting.Fit
	Bad   []plan.BadRow // the first ones
	Split *SplitStats   // nil without data.split
}

// SpecOf returns the feature settings of a job's data section.
func SpecOf(d *job.Data) fitting.Spec {
	var weight *job.Column
	var weightMap map[string]float64
	if d.Weight != nil {
		weight, weightMap = &job.Column{Column: d.Weight.Column}, d.Weight.Map
	}
	return fitting.Spec{Label: d.Label, Weight: weight, WeightMap: weightMap, MinCount: d.MinCount, Tolerant: d.Unreadable == "missing",
		Exposure: d.Exposure, Offset: d.Offset, Features: d.Features, Selects: len(d.Train.Select) > 0,
		Text: d.Text, Hash: d.Hash, Scale: d.Scale, Missing: d.Missing, Quality: d.Quality, User: d.User, Item: d.Item, Group: d.Group,
		Rules: d.Rules, Read: readings(d.Read), Given: readings(d.Read),
		Earlier: d.Earlier, JSON: d.Train.RowFormat() == "jsonl", Holdout: d.Holdout, Fold: d.Fold, Split: d.Split}
}

// readings converts the column types of a job or a manifest.
func readings(read map[string]string) map[string]cell.Reading {
	if read == nil {
		return nil
	}
	out := make(map[string]cell.Reading, len(read))
	for name, r := range read {
		out[name] = cell.Reading(r)
	}
	return out
}

// usualLabels are the columns that are taken for the label if a job names none.
var usualLabels = []string{"label", "target", "y"}

// Compile is fitting.Compile for a dataset with these columns. hashed says that
// the reader of its format does the hashing.
func Compile(s fitting.Spec, names []string, sparse, hashed bool) (*fitting.Plan, error) {
	if hashed {
		s.Hash = nil
	}
	if sparse {
		return fitting.Compile(s, nil, true)
	}
	if s.Lexicon == nil {
		s.Lexicon = lexicon.Initial(lexiconOptions(s))
	}
	if name := UsualLabel(s, names); name != "" {
		s.Label = &job.Label{Column: name}
	}
	return fitting.Compile(withoutUnusedLabel(s, names), names, false)
}

// UsualLabel returns the column that is taken for the label because of its name, or "" if
// there is none, the job names the label, or its model has no labels.
func UsualLabel(s fitting.Spec, names []string) string {
	if ignoresLabels(s) && (!s.Decomposition.NeedsLabel || s.Text == nil && UnusedLabel(s, names) == "") {
		return ""
	}
	return namedLikeLabel(s, names)
}

func namedLikeLabel(s fitting.Spec, names []string) string {
	if s.Label != nil || s.User != "" || s.Module != nil || s.Text != nil && s.Text.Label != "" {
		return ""
	}
	for _, name := range usualLabels {
		if slices.Contains(names, name) {
			return name
		}
	}
	if !s.Rules.Has(compat.AnyCaseLabel) {
		return ""
	}
	for _, usual := range usualLabels { // databases write LABEL
		if i := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, usual) }); i >= 0 {
			return names[i]
		}
	}
	return ""
}

// CompileFor is Compile for the dataset of a manifest, with the column types that this has.
func CompileFor(s fitting.Spec, m *plan.Manifest) (*fitting.Plan, error) {
	if m.Lexicon != nil {
		if err := json.Unmarshal(m.Lexicon, &s.Lexicon); err != nil {
			return nil, param.Errorf(param.Corrupt, "the lexicon of the manifest: %w", err)
		}
	}
	if m.Sparse {
		s = s.ForWideVector() // the reader of other sparse rows has refused such names
		s.Words, s.ZeroBased = m.Names, m.ZeroBased
	}
	if m.Sparse || !s.Rules.Has(compat.TypeInference) {
		return Compile(s, m.Names, m.Sparse, m.Hashed)
	}
	s.Kinds = readings(m.Kinds)
	s.Commas = m.Commas
	s.Locale = coltype.Locale(m.Locale)
	s.Counted = m.Counted
	s.KeepsSingles = s.Trees && s.Rules.Has(compat.CategoryStatistics) && m.Rows <= fitting.MostRowsWithSingles
	s.Rows = m.Rows
	s.PartitionKeys, s.Vectors = m.PartitionKeys, m.Vectors
	s.Marked, s.CaseVariants = m.Marked, m.CaseVariants
	s.Findings = m.Findings
	if m.Read != nil {
		s.Read = readings(m.Read)
		columns := table.NewIndex(m.Names)
		maps.DeleteFunc(s.Read, func(name string, _ cell.Reading) bool { return !columns.Has(name) })
	} else {
		s.LikelyTimes = m.LikelyTimes
	}
	if s.Label == nil && m.Label != "" {
		s.Label = &job.Label{Column: m.Label}
	}
	return Compile(s, m.Names, false, m.Hashed)
}

// isUntransformed reports that sparse rows are taken as they are.
func isUntransformed(s fitting.Spec, hashed bool) bool {
	return s.Text == nil && (s.Scale == 0 || s.Scale == 1) && (s.Hash == nil || hashed)
}

// Unfitted completes the manifest of a dataset whose features need no fit.
func Unfitted(s fitting.Spec, p *fitting.Plan, m *plan.Manifest) (err error) {
	if m.Decisions, err = encode(skippedBy(s, m)); err != nil {
		return err
	}
	if m.Sparse && isUntransformed(s, m.Hashed) {
		return nil
	}
	t, err := p.Unfitted()
	if err != nil {
		return err
	}
	if m.Decisions, err = encode(p.Account(t, skippedBy(s, m), m.Names, m.Kinds, m.Rows)); err != nil {
		return err
	}
	if m.Labels == nil && s.Label != nil {
		m.Labels = labelsOf(s.Label)
		if len(m.Labels) > 0 {
			m.Least = &plan.Label{Value: m.Labels[0].Value}
		}
		m.MoreLabels = len(m.Labels) > param.MaxLabels
		if m.MoreLabels {
			m.Labels = nil
		}
	}
	return setTransform(m, &s, t)
}

// labelsOf returns the labels that data.label.above or data.label.map can give, without counts.
func labelsOf(l *job.Label) []plan.Label {
	if l.Above != nil {
		return []plan.Label{{Value: 0}, {Value: 1}}
	}
	var values []float32
	for _, v := range l.Map {
		values = append(values, float32(v)+0) // -0 is 0
	}
	slices.Sort(values)
	return buffer.Map(slices.Compact(values), func(v float32) plan.Label { return plan.Label{Value: v} })
}

func setTransform(m *plan.Manifest, s *fitting.Spec, t *feature.Transform) (err error) {
	m.Fields = t.Layout().Fields()
	m.Encoding = t.Encoding()
	m.Inputs = plan.NamesHash(t.FeatureInputs())
	if spans := t.Layout().Spans(); len(spans) > 0 && int64(spans[len(spans)-1].End) == t.Columns() { // there are no terms of text
		m.Features = len(spans)
	}
	m.Users = int64(t.Users())
	if s.Stream { // its checkpoints contain the manifest, and have no place for parts
		m.Transform, err = t.MarshalJSON()
	} else {
		m.Transform, m.Lists, err = t.MarshalParts()
	}
	m.Columns = max(m.Columns, t.Columns())
	return err
}

// Collector merges the UnitStats of one dataset.
type Collector struct {
	set   plan.Set
	spec  fitting.Spec
	plan  *fitting.Plan
	fit   *fitting.Fit  // see total
	bad   []plan.BadRow // the first ones by row
	limit int64
	aside []coltype.Decision // about columns that were not read
	made  *feature.Transform // by Train; nil before, and for bare rows

	sources   []CategorySource // of the categories that trainers have kept
	reduced   int              // how many of their partitions have been added
	languages []string         // as in plan.Manifest

	folds *plan.Folds // nil without data.split
}

// shownPlaces is how many bad rows a message names.
const shownPlaces = 5

// New returns an empty Collector for a dataset, given the manifest of its scan.
func New(set plan.Set, s fitting.Spec, m *plan.Manifest) (*Collector, error) {
	p, err := CompileFor(s, m)
	if err != nil {
		return nil, err
	}
	f := &Collector{set: set, spec: s, plan: p, limit: Limit(s), aside: skippedBy(s, m), languages: m.Languages}
	if m.Folds != nil {
		folds := *m.Folds
		f.folds, folds.Counts = &folds, make([]byte, len(m.Shards)*plan.FoldCountBytes)
	}
	return f, nil
}

// sum returns the Fit into which the units are merged, and creates it on first use. A Fit takes kilobytes for each
// column, too much to allocate in New, which the coordinator calls while it holds its lock.
func (f *Collector) sum() *fitting.Fit {
	if f.fit == nil {
		f.fit = f.plan.NewFit()
	}
	return f.fit
}

// total returns the sum of all parts.
func (f *Collector) total() *fitting.Fit {
	if len(f.sources) > 0 && f.reduced != fitting.CategoryPartitions { // the features would silently lack these categories
		panic("datastats: the partitions of the categories are not all merged")
	}
	return f.sum()
}

// Limit returns how many bad rows are worth describing.
func Limit(s fitting.Spec) int64 { return allowed(s) + shownPlaces }

func allowed(s fitting.Spec) int64 {
	if s.Quality == nil {
		return 0
	}
	return s.Quality.MaxBadRows
}

// Decode adds a part that came over the wire. Call Sources after the last.
func (f *Collector) Decode(fit []byte, bad []plan.BadRow) (err error) {
	part := &UnitStats{Bad: bad}
	if fit, err = f.keepSource(fit); err != nil {
		return err
	}
	if f.folds != nil {
		if part.Split, fit, err = decodeSplit(fit); err != nil {
			return err
		}
	}
	if part.Fit, err = f.plan.DecodeFit(fit); err != nil {
		return err
	}
	return f.Add(part)
}

// Add adds a part.
func (f *Collector) Add(p *UnitStats) error {
	if err := f.sum().Merge(p.Fit); err != nil {
		return err
	}
	if f.folds != nil {
		if err := f.addSplit(p.Split); err != nil {
			return err
		}
	}
	f.bad = append(f.bad, p.Bad...)
	slices.SortFunc(f.bad, func(a, b plan.BadRow) int { return cmp.Compare(a.Row, b.Row) })
	f.bad = f.bad[:min(int64(len(f.bad)), f.limit)]
	return nil
}

// Bad returns the first bad rows.
func (f *Collector) Bad() []plan.BadRow {
	for i := range f.bad {
		f.bad[i].Set = f.set
	}
	return f.bad
}

// Decisions explains the column types that are not obvious.
func (f *Collector) Decisions() []coltype.Decision {
	return append(f.total().Decisions(), f.aside...)
}

// skippedBy describes what the scan has left out: unlabeled vw rows, and unsupported columns of typed files.
func skippedBy(s fitting.Spec, m *plan.Manifest) (all []coltype.Decision) {
	if m.FFM {
		return []coltype.Decision{coltype.WithoutFields(m.Rows)}
	}
	if m.Unlabelled > 0 {
		return []coltype.Decision{{Column: "label", As: cell.AsNumber, Missing: m.Unlabelled, Rows: m.Rows + m.Unlabelled,
			Why: "rows without a label are left out"}}
	}
	if m.Sparse || !s.Rules.Has(compat.TypeInference) || !s.Automatic() {
		return nil
	}
	columns := table.NewIndex(m.Names)
	for _, name := range slices.Sorted(maps.Keys(m.Kinds)) {
		if d := coltype.UnsupportedColumn(name, cell.Reading(m.Kinds[name]), m.Rows); d != nil && !columns.Has(name) {
			all = append(all, *d)
		}
	}
	return all
}

// Summary returns what was found.
func (f *Collector) Summary() fitting.Summary { return f.total().AllRows().Summary() }

// Readings returns the inferred column types, and whether the statistics are valid and complete under them. If not, the
// rows need a second pass with these types in Manifest.Read, and with NextPass. No parts may be added afterwards.
func (f *Collector) Readings() (read map[string]string, fits bool) {
	all, changed := f.total().ReadingsOfAllRows()
	if all == nil {
		return nil, true
	}
	read = make(map[string]string, len(all))
	for name, r := range all {
		read[name] = string(r)
	}
	_, variants := f.total().NextPass()
	return read, !changed && f.total().Settle(all) && variants == nil && !f.total().Findings().ChangeFeatures()
}

// NextPass sets what a second pass needs beside Manifest.Read: the columns with markers such as #DIV/0!, the labels that
// differ only in case, and the other findings.
func (f *Collector) NextPass(m *plan.Manifest) {
	m.Marked, m.CaseVariants = f.total().NextPass()
	m.Findings, _ = f.total().NextFindings()
}

// HasNewCodes reports whether the pass has found codes such as -999 eur, and so must be repeated with NextPass even if
// it was given the types.
func (f *Collector) HasNewCodes() bool {
	_, found := f.total().NextFindings()
	return found
}

// ConfirmsTimes reports whether Manifest.LikelyTimes were right. If not, the pass must be repeated without them.
func (f *Collector) ConfirmsTimes() bool {
	return f.total().ConfirmsTimes() && f.total().AllRows().ConfirmsTimes()
}

// Fits reports whether the statistics are valid under the column types of another dataset.
func (f *Collector) Fits(read map[string]string) bool {
	return read == nil || f.total().Settle(readings(read))
}

// badRows counts the rows that were skipped.
func badRows(s *fitting.Summary) (n int64) {
	for _, c := range s.Bad {
		n += c.Rows
	}
	return n
}

// Train completes the manifest of training data; m is not changed. The error is
// *QualityError if the data is not what the job asks for.
func (f *Collector) Train(m *plan.Manifest) (_ *plan.Manifest, err error) {
	if err := cmp.Or(f.total().CheckInputs(), f.total().CheckLabelCodes()); err != nil {
		return nil, fmt.Errorf("%s: %w", datasetName(m.Files), err)
	}
	summary := f.Summary()
	if err := f.quality(m, &summary); err != nil {
		return nil, err
	}
	if err := f.spec.CheckMap(datasetName(m.Files), f.total().AllRows().Labels().MapUse()); err != nil {
		return nil, err
	}
	if err := f.checkVocabulary(m, summary.LargestColumn+1); err != nil {
		return nil, err
	}
	final := *m
	f.complete(&final, &summary)
	final.Lexicon, final.Languages = nil, f.languages
	final.Read, _ = f.Readings()
	f.NextPass(&final)
	final.CaseVariants = nil
	final.Findings = nil
	if found := f.total().Findings(); found.ChangeFeatures() { // test data needs these
		final.Findings = &plan.Findings{MissingCodes: found.MissingCodes, Texts: found.Texts}
	}
	final.Warnings = slices.Concat(final.Warnings, f.total().MissingCodes(), f.total().AmbiguousNumbers(f.spec.Read),
		f.total().Unreadable().Warnings(), f.total().UnreadNotations(f.spec.Read), f.total().Doubts(),
		undecomposedLabel(f.spec, m))
	if final.Decisions, err = encode(f.Decisions()); err != nil {
		return nil, err
	}
	codes, offset := f.total().AllRows().Labels().Coding()
	f.recode(&final, codes, offset)
	final.Folds = f.folds
	if f.spec.HoldsOut() {
		f.countHeldLabels(&final)
		f.total().UseAllLabels()
	}
	keepEarlier(&final, f.plan.Earlier())
	final.Warnings = slices.Concat(final.Warnings, f.total().Warnings())
	if m.Sparse && isUntransformed(f.spec, m.Hashed) && !codes && offset == 0 {
		final.Columns = max(final.Columns, summary.LargestColumn+1)
		if final.Columns > plan.MaxColumns {
			return nil, param.Errorf(param.Invalid, "%s: feature ids from 0 to %d are one more than a model can have: count from 1, or use feature hashing (data.hash.bits)",
				m.Files[0].Path, summary.LargestColumn)
		}
		return &final, nil
	}
	t, err := f.total().Finish()
	var mixed *fitting.MixedLabelsError
	if errors.As(err, &mixed) {
		return nil, param.Errorf(param.Invalid, "%s", mixed.Text(locationIn(m)))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m.Files[0].Path, err)
	}
	if err := f.account(&final, t); err != nil {
		return nil, err
	}
	f.guessTask(&final, t)
	if m.Unsampled { // the sample completes it
		frequencies := func(top, longest int) []feature.Frequencies { return f.total().Frequencies(t, top, longest) }
		final.Baseline = drift.OfFit(frequencies).Encode()
	}
	return &final, setTransform(&final, &f.spec, t)
}

// encode returns decisions as a manifest has them, each as JSON.
func encode(decisions []coltype.Decision) (all []json.RawMessage, err error) {
	for _, d := range decisions {
		text, err := json.Marshal(d)
		if err != nil {
			return nil, err
		}
		all = append(all, text)
	}
	return all, nil
}

// locationIn returns a formatter of row locations. It tolerates invalid file numbers, which come from other nodes.
func locationIn(m *plan.Manifest) func(file int, line int64) string {
	return func(file int, line int64) string {
		if file < 0 || file >= len(m.Files) {
			return fmt.Sprintf("line %d of file %d", line, file+1)
		}
		return fmt.Sprintf("%s:%d", m.Files[file].Path, line)
	}
}

// Test completes the manifest of test data. like is the final manifest of the training data.
func (f *Collector) Test(m, like *plan.Manifest) (*plan.Manifest, error) {
	summary := f.total().Summary()
	summary.Labels = f.total().Labels().SpelledLabels() // the training data decides which of them are one class
	if err := f.quality(m, &summary); err != nil {
		return nil, err
	}
	if m.Sparse && m.Names != nil && like.Names != nil && !slices.Equal(m.Names, like.Names) {
		return nil, param.Errorf(param.Invalid, "%s: its vocabulary differs from that of the training data, so its ids mean other words: use documents with the same vocabulary", m.Files[0].Path)
	}
	final := *m
	f.complete(&final, &summary)
	f.recode(&final, like.LabelCodes, like.LabelOffset)
	final.Transform, final.Lists = like.Transform, like.Lists
	final.Encoding = like.Encoding
	if err := f.total().Unreadable().Check(m.Rows, like.Marked); err != nil {
		return nil, fmt.Errorf("%s: %w", m.Files[0].Path, err)
	}
	untold := slices.DeleteFunc(f.total().MissingCodes(), func(w param.Warning) bool {
		return slices.ContainsFunc(like.Warnings, func(told param.Warning) bool { return told.Code == w.Code })
	})
	for _, w := range append(untold, f.total().Unreadable().Warnings()...) {
		final.Warnings = append(slices.Clip(final.Warnings), param.Warning{Code: w.Code, Message: "in the test data, " + w.Message})
	}
	final.Columns = max(like.Columns, m.Columns, summary.LargestColumn+1)
	return &final, nameLabels(&final, like, f.spec.Label)
}

func (f *Collector) complete(m *plan.Manifest, s *fitting.Summary) {
	m.Nonzeros = s.Nonzeros
	m.MoreLabels = s.MoreLabels
	m.Labels = s.Labels
	m.Warnings = slices.Concat(m.Warnings, UnmatchedKeys(m.Files[0].Path, f.total().AllRows().Labels().MapUse().Unmatched))
	m.NameLabels()
	m.Least = s.Least
	m.Largest = s.Largest
	m.LikelyTimes = nil
	m.Bad = buffer.Map(f.bad, func(b plan.BadRow) int64 { return b.Row })
}
