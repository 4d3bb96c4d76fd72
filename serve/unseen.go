package serve

import (
	"net/http"
	"net/url"
	"slices"

	"parley/internal/feature"
)

// These headers of a response name the columns in which the request has values that the model was not trained on. The
// answer for such a row looks like any other, although it is that for an unknown category or for no user at all.
const (
	unseenHeader     = "Parley-Unseen"       // categories and ids
	outOfRangeHeader = "Parley-Out-Of-Range" // numbers and datetimes
)

// unseenColumns has the names in those headers, which are percent-encoded.
type unseenColumns struct{ categories, numbers []string }

// note adds the columns that a counter has counted any value in.
func (u *unseenColumns) note(counter *feature.UnseenCounter) {
	const most = 16 // proxies limit the size of headers
	for i, n := range counter.Counts {
		if n == 0 {
			continue
		}
		names := &u.categories
		if counter.Columns[i].Numeric {
			names = &u.numbers
		}
		if name := url.PathEscape(counter.Columns[i].Name); len(*names) < most && !slices.Contains(*names, name) {
			*names = append(*names, name)
		}
	}
}

// report sets the headers.
func (u *unseenColumns) report(w http.ResponseWriter) {
	if u.categories != nil {
		w.Header()[unseenHeader] = u.categories
	}
	if u.numbers != nil {
		w.Header()[outOfRangeHeader] = u.numbers
	}
}
