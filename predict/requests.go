package predict

import (
	"math"
	"strconv"

	"parley/internal/feature"
	"parley/internal/parse/decimal"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
	"parley/predict/recommend"
)

// The fields of a row that asks for recommendations. The user may also be named like its column in the training data.
const (
	UserField    = "user"
	ItemsField   = "items"   // a list of the user's recent items
	WeightsField = "weights" // a list with a weight for each of them
)

// The indices of the user and items fields in Schema.Inputs, and in the counts of unseen values.
const (
	userInput = iota
	itemsInput
	weightsInput
)

func newRequestSchema(e *feature.Events) *Schema {
	user := feature.Input{Name: e.User, Type: "category"}
	for i := range min(feature.KnownExamples, e.Users.Len()) {
		user.Known = append(user.Known, string(e.Users.Key(i)))
	}
	s := &Schema{events: e, Inputs: []feature.Input{user,
		{Name: ItemsField, Type: "list", Optional: true}, {Name: WeightsField, Type: "list", Optional: true}}}
	s.indexInputs()
	s.index[UserField] = userInput
	s.inputContract = newInputContract(s.Inputs, 0, nil)
	s.pool.New = func() any { return newRows(s) }
	return s
}

// IsList reports whether a field holds a list of values. The caller passes them to RowEncoder.Set one at a time.
func (s *Schema) IsList(name []byte) bool {
	return s.events != nil && s.index[string(name)] != userInput
}

// requestBuffer is the state of a RowEncoder for models that recommend.
type requestBuffer struct {
	ended, batch []recommend.Request
	row          requestRow
}

type requestRow struct {
	has     [weightsInput + 1]bool
	user    int
	items   []int // -1 for unknown and missing ones
	weights []float32
}

func (r *RowEncoder) setRequest(name []byte, c Cell) {
	input, known := r.schema.index[string(name)]
	if !known { // all fields are optional, so a misspelled one would go unnoticed
		r.Reject("unknown field %s: a row has %q, %q and %q, and top is a parameter of the request",
			table.Quote(name), r.schema.events.User, ItemsField, WeightsField)
		return
	}
	row := &r.requests.row
	r.appendText(c.Text) // so that the text counts towards the size limits of rows and batches
	switch {
	case input == userInput && row.has[input]:
		r.Reject("duplicate field %q: remove one", string(name))
	case input == userInput:
		row.user = r.findID(r.schema.events.Users, input, c)
	case input == itemsInput:
		row.items = append(row.items, r.findID(r.schema.events.Items, input, c))
	case !c.Missing:
		weight, ok := decimal.Float64(c.Text)
		if !ok { // it may be the type of an event
			weight, ok = r.schema.events.MappedWeight(c.Text)
		}
		if !ok || !(weight >= 0 && weight <= math.MaxFloat32) {
			r.Reject("the weight %s is invalid: give a finite number of 0 or more", table.Quote(c.Text))
		}
		row.weights = append(row.weights, float32(weight))
	}
	row.has[input] = true
}

// findID returns the index of an id, or -1. It counts unknown ids.
func (r *RowEncoder) findID(ids *dictionary.Frozen, input int, c Cell) int {
	if c.Missing || len(c.Text) == 0 {
		return -1
	}
	i := ids.Find(r.schema.events.ID(c.Text))
	if i < 0 && c.Plain {
		i = findNumber(ids, c.Text)
	}
	if i < 0 {
		r.unseen.Counts[input]++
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
	row, request := r.requests.row, recommend.Request{User: -1}
	switch {
	case r.added > 1:
		r.Reject(`it has %d positional values, but the model expects only a user: give items as {"items": […]}`, r.added)
	case !row.has[userInput] && !row.has[itemsInput]:
		r.Reject("it has neither %q nor %q: give a user, a list of recent items, or both", r.schema.events.User, ItemsField)
	case row.weights != nil && len(row.weights) != len(row.items):
		r.Reject("it has %d items and %d weights: give a weight for each item, or none", len(row.items), len(row.weights))
	case row.has[userInput]:
		request.User = row.user
	}
	for i, item := range row.items {
		weight := float32(1)
		if i < len(row.weights) {
			weight = row.weights[i]
		}
		if item >= 0 && weight > 0 {
			request.Events = append(request.Events, recommend.Event{Item: uint32(item), Weight: weight})
		}
	}
	r.requests.ended = append(r.requests.ended, request)
	r.requests.row = requestRow{}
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
