package predict

import "parley/method/lsi"

// Neighbour is a document of a corpus, and how near it is to another one.
type Neighbour struct {
	Row    int64   `json:"row"` // from 1, in the order of the corpus
	Cosine float64 `json:"cosine"`
}

// Search finds the documents whose vectors are most like that of a query.
type Search struct{ *lsi.Search }

// NewSearch returns a search for the top documents. The query must not be all zeros.
func NewSearch(query []float64, top int) Search { return Search{lsi.NewSearch(query, top)} }

// Found returns the documents, the most alike first.
func (s Search) Found() []Neighbour {
	found := []Neighbour{}
	for _, n := range s.Search.Found() {
		found = append(found, Neighbour{Row: n.Row + 1, Cosine: n.Cosine})
	}
	return found
}
