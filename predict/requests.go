package predict

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/internal/feature"
	"parley/internal/parse/decimal"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
	"parley/predict/recommend"
)

// RequestField is a field of a row that asks for recommendations.
type RequestField int

// The values of RequestField. They are also the indices of the counts of unseen values.
const (
	UserField       RequestField = iota
	ItemsField                   // a list of the user's recent items, which take the place of the training events
	WeightsField                 // a list with a weight for each of ItemsField or NewItemsField
	NewItemsField                // a list of items that the user has had besides the training events
	ExcludeField                 // a list of items that must not be recommended
	CandidatesField              // a list of the only items that may be recommended
	LikeField                    // an item to find similar ones for, in place of a user
	requestFields
)

var requestFieldNames = [requestFields]string{"user", "items", "weights", "new_items", "exclude", "candidates", "like"}

// String returns the name of the field. The user may also be named like its column in the training data.
func (f RequestField) String() string { return requestFieldNames[f] }

func (f RequestField) isList() bool { return f != UserField && f != LikeField }

// IsRuleField reports whether a name is that of one of the fields from NewItemsField on.
func IsRuleField(name string) bool { return slices.Contains(requestFieldNames[NewItemsField:], name) }

// MaxListItems is the most ids that RowEncoder.Set takes for each of new_items, exclude and candidates in one row. It
// keeps the work for a row at about 10 ms. Only the size of a row limits items, which older clients rely on.
const MaxListItems = 10_000

func newRequestSchema(m *recommend.Model) *Schema {
	s := &Schema{events: m.Events, recommender: m, requestFields: map[string]RequestField{m.User: UserField}}
	s.Inputs = []feature.Input{{Name: m.User, Type: "category", Known: firstIDs(m.Users)}}
	for f := ItemsField; f < requestFields; f++ {
		// Clients of release 0.6.0 send their users under such a name, so the model does without that field.
		if f.String() == m.User && IsRuleField(m.User) {
			continue
		}
		in := feature.Input{Name: f.String(), Type: "list", Optional: true}
		if f == LikeField {
			in.Type = "category"
			in.Known = firstIDs(m.Items)
		}
		s.Inputs = append(s.Inputs, in)
		s.requestFields[in.Name] = f
	}
	s.indexInputs(nil)
	s.index[UserField.String()] = 0
	s.requestFields[UserField.String()] = UserField
	s.inputContract = newInputContract(s.Inputs, 0, nil)
	s.pool.New = func() any { return newRows(s) }
	return s
}

// firstIDs returns some examples of ids.
func firstIDs(ids *dictionary.Frozen) (first []string) {
	for i := range min(feature.KnownExamples, ids.Len()) {
		first = append(first, string(ids.Key(i)))
	}
	return first
}

// countedFields returns the names under which unknown ids are counted, by RequestField.
func (s *Schema) countedFields() []feature.CountedColumn {
	columns := []feature.CountedColumn{UserField: {Name: s.events.User}}
	for _, name := range requestFieldNames[ItemsField:] {
		columns = append(columns, feature.CountedColumn{Name: name})
	}
	return columns
}

// IsList reports whether a field holds a list of values. The caller passes them to RowEncoder.Set one at a time, after
// RowEncoder.BeginList.
func (s *Schema) IsList(name []byte) bool { return s.requestFields[string(s.Spelling(name))].isList() }

// requestBuffer is the state of a RowEncoder for models that recommend.
type requestBuffer struct {
	ended, batch []recommend.Request
	row          requestRow
}

// requestRow has the fields of the current row. Its arrays are indexed by RequestField.
type requestRow struct {
	has     [requestFields]bool  // the row has the field, if only with a missing value
	ids     [requestFields][]int // the index of each value, or -1 for one that is unknown, missing or empty
	named   [requestFields]int   // the number of values that are neither missing nor empty
	listed  [requestFields]bool  // the values came as a list, and not as a single one
	weights []float32
	limited bool // the row has a list of candidates, which may be empty
}

// BeginList says that the current row has a list in a field for which IsList is true. An empty list of candidates
// allows no item, whereas a missing one allows all.
func (r *RowEncoder) BeginList(name []byte) {
	field := r.schema.requestFields[string(r.schema.Spelling(name))]
	r.requests.row.has[field] = true
	r.requests.row.listed[field] = true
	if field == CandidatesField {
		r.requests.row.limited = true
	}
}

func (r *RowEncoder) setRequest(name []byte, c Cell) {
	field, known := r.schema.requestFields[string(r.schema.Spelling(name))]
	if !known { // all fields are optional, so a misspelled one would go unnoticed
		var names []string
		for _, in := range r.schema.Inputs {
			names = append(names, in.Name)
		}
		r.Reject("unknown field %s: a row may have %q, and top is a parameter of the request", table.Quote(name), names)
		return
	}
	r.appendText(c.Text) // so that the text counts towards the size limits of rows and batches
	if field.isList() && field != WeightsField && r.joinsItems(c.Text, r.requests.row.listed[field]) {
		r.Reject(`%q has the single unknown item %s: give several items as a list, as in ["a", "b"]`, field, table.Quote(c.Text))
	}
	r.SetRequest(field, c)
	if field >= NewItemsField && r.requests.row.named[field] == MaxListItems+1 {
		r.Reject("%q has more than %d items, which is the limit of a list: send a shorter one", field, MaxListItems)
	}
}

// joinsItems reports whether a text is no item, but a list of them, as JSON, Python, SQL or the command line write one.
// The elements of a real list may be new items with any name, such as "Dune, Part Two", so they need more evidence.
func (r *RowEncoder) joinsItems(text []byte, isElement bool) bool {
	const separators = ",;|"
	e := r.schema.events
	known := func(id []byte) bool { return e.Items.Find(e.ID(bytes.Trim(id, ` "'`))) >= 0 }
	unknown := func(id []byte) bool { return !known(id) }
	if !bytes.ContainsAny(text, separators+"[{( \t\n") || e.Items.Find(e.ID(text)) >= 0 {
		return false
	}
	inner, bracketed := cutBrackets(bytes.TrimSpace(text))
	parts := bytes.FieldsFunc(inner, func(c rune) bool { return strings.ContainsRune(separators, c) })
	words := bytes.Fields(inner)
	switch {
	case bracketed:
		return bytes.IndexAny(inner, `"'`) == 0 || slices.ContainsFunc(slices.Concat(parts, words), known)
	case len(parts) > 1 && isElement:
		return !slices.ContainsFunc(parts, unknown)
	case len(parts) > 1:
		return slices.ContainsFunc(parts, known)
	}
	return !isElement && len(words) > 1 && !slices.ContainsFunc(words, unknown)
}

// cutBrackets returns a text without the brackets around it, and whether it had any.
func cutBrackets(text []byte) (inner []byte, found bool) {
	for _, pair := range []string{"[]", "{}", "()"} {
		if last := len(text) - 1; last > 0 && text[0] == pair[0] && text[last] == pair[1] {
			return text[1:last], true
		}
	}
	return text, false
}

// SetRequest is Set for a model that recommends, without any limits on sizes. For a list it adds one value, and an
// empty text stands for an empty list.
func (r *RowEncoder) SetRequest(field RequestField, c Cell) {
	row := &r.requests.row
	switch {
	case row.has[field] && !field.isList():
		r.Reject("duplicate field %q: remove one", field)
	case field != WeightsField:
		r.addID(field, r.asText(c))
	case !c.Missing:
		r.addWeight(c)
	}
	row.has[field] = true
}

func (r *RowEncoder) addWeight(c Cell) {
	weight, ok := c.Number, c.Binary
	if !ok {
		weight, ok = decimal.Float64(c.Text)
	}
	if !ok { // it may be the type of an event
		weight, ok = r.schema.events.MappedWeight(c.Text)
	}
	if !ok || !(weight >= 0 && weight <= math.MaxFloat32) {
		r.Reject("the weight %s is invalid: give a finite number of 0 or more", table.Quote(c.AppendText(nil)))
	}
	r.requests.row.weights = append(r.requests.row.weights, float32(weight))
}

func (r *RowEncoder) addID(field RequestField, c Cell) {
	row, index := &r.requests.row, -1
	if !c.Missing && len(c.Text) > 0 {
		row.named[field]++
		index = r.findID(field, c)
	}
	row.ids[field] = append(row.ids[field], index)
	switch {
	case field == CandidatesField && !c.Missing:
		row.limited = true
	case field == LikeField && row.named[field] > 0:
		if err := r.schema.recommender.CheckLike(index, c.Text); err != nil {
			r.Reject("%s: %v", LikeField, err)
		}
	}
}

// findID returns the index of an id, or -1. It counts unknown ids.
func (r *RowEncoder) findID(field RequestField, c Cell) int {
	ids := r.schema.events.Items
	if field == UserField {
		ids = r.schema.events.Users
	}
	i := ids.Find(r.schema.events.ID(c.Text))
	if i < 0 && c.Plain {
		i = findNumber(ids, c.Text)
	}
	if i < 0 {
		r.unseen.Counts[field]++
	}
	return i
}

// findNumber returns the index of an id that is another spelling of a whole number, or -1. Whether a client writes the
// number 3 as 3 or as 3.0 depends on its encoding, and on whether its column has a missing value.
func findNumber(ids *dictionary.Frozen, text []byte) int {
	const exact = 1 << 53 // from here on, different ids round to the same number
	x, ok := decimal.Float64(text)
	if !ok || x != math.Trunc(x) || math.Abs(x) >= exact {
		return -1
	}
	whole := strconv.AppendInt(nil, int64(x), 10)
	if i := ids.Find(whole); i >= 0 {
		return i
	}
	return ids.Find(append(whole, ".0"...))
}

func (r *RowEncoder) endRequest() {
	row := &r.requests.row
	// Only ids can contradict each other, since in a batch of columns or tensors every row has every field.
	history := row.historyField()
	switch {
	case r.added > 1:
		r.Reject(`it has %d positional values, but the model expects only a user: give items as {"items": […]}`, r.added)
	case !slices.Contains(row.has[:], true):
		r.Reject("it has neither %q nor %q nor %q: give a user, a list of recent items, or an item to find "+
			"similar ones for", r.schema.events.User, ItemsField, LikeField)
	case row.named[ItemsField] > 0 && row.named[NewItemsField] > 0:
		r.Reject("it has both %q, which replaces the user's history, and %q, which adds to it: give one of them",
			ItemsField, NewItemsField)
	case row.named[LikeField] > 0 && row.named[UserField]+row.named[history] > 0:
		r.Reject("it has %q together with a user or recent items, but similar items are the same for all users: "+
			"send two rows, or put the user's items into %q", LikeField, ExcludeField)
	case row.weights != nil && len(row.weights) != len(row.ids[history]):
		r.Reject("it has %d %s and %d weights: give a weight for each item, or none",
			len(row.ids[history]), history, len(row.weights))
	default:
		r.requests.ended = append(r.requests.ended, row.request())
	}
	*row = requestRow{}
}

// historyField returns the list that has the row's events, and that its weights belong to.
func (row *requestRow) historyField() RequestField {
	onlyPadding := row.named[ItemsField] == 0 && len(row.ids[NewItemsField]) == len(row.weights)
	if row.named[NewItemsField] > 0 || onlyPadding {
		return NewItemsField
	}
	return ItemsField
}

// request converts a valid row.
func (row *requestRow) request() recommend.Request {
	history := row.historyField()
	rules := &recommend.Rules{AddsEvents: history == NewItemsField, Exclude: row.known(ExcludeField)}
	request := recommend.Request{User: -1, Rules: rules}
	if row.named[UserField] > 0 {
		request.User = row.ids[UserField][0]
	}
	if row.limited {
		rules.Candidates = row.known(CandidatesField)
	}
	if like := row.known(LikeField); len(like) > 0 {
		rules.Like = &like[0]
	}
	for i, item := range row.ids[history] {
		weight := float32(1)
		if row.weights != nil {
			weight = row.weights[i]
		}
		if item >= 0 && weight > 0 {
			request.Events = append(request.Events, recommend.Event{Item: uint32(item), Weight: weight})
		}
	}
	return request
}

// known returns the items of a field that the model has. It is never nil.
func (row *requestRow) known(field RequestField) []uint32 {
	items := make([]uint32, 0, row.named[field])
	for _, item := range row.ids[field] {
		if item >= 0 {
			items = append(items, uint32(item))
		}
	}
	return items
}

// makeRequests completes a batch of recommendation requests, whose feature rows are empty.
func (r *RowEncoder) makeRequests() {
	r.requests = requestBuffer{batch: r.requests.ended}
	for range r.requests.batch {
		r.encoded.AppendNoEvent()
	}
}

// Recommendation is an item with its score.
type Recommendation struct {
	Item  string  `json:"item"`
	Score float32 `json:"score"`
}

// Recommend sets dst to the best items for each row of an encoder's last batch, at most top ≥ 1 for each. With
// includeSeen, they may include items that the user has interacted with. The Scorer's Output must be Items.
func (s *Scorer) Recommend(dst *Scores, rows *RowEncoder, top int, includeSeen bool) {
	s.reset(dst, &rows.encoded)
	lists, _ := s.Recommender.IncludingSeen(includeSeen).Recommend(rows.requests.batch, top)
	for _, list := range lists {
		named := make([]Recommendation, len(list))
		for i, best := range list {
			named[i] = Recommendation{string(s.Recommender.Items.Key(int(best.Item))), best.Score}
		}
		dst.Items = append(dst.Items, named)
	}
}
