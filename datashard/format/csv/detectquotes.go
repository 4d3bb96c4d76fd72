package csv

import "bytes"

// DetectQuotes infers the quoting convention of a text that begins with a record. It chooses the convention under which
// the most records have the expected number of columns. sure is false if the conventions read the text alike, which is
// common, since the first cell that tells them apart may come late in a file.
//
// Only a tsv file may be Plain. With one column, the counts cannot distinguish a multiline cell from several rows. cut
// says that the file continues after text, so that the last record may be incomplete.
func DetectQuotes(text []byte, comma byte, columns int, cut bool) (quotes Quotes, sure bool) {
	if text = text[:bytes.LastIndexByte(text, '\n')+1]; bytes.IndexByte(text, '"') < 0 {
		return Doubled, false
	}
	var candidates []Quotes
	if bytes.Contains(text, []byte(`\"`)) {
		candidates = append(candidates, Backslash)
	}
	if comma == '\t' && columns > 1 {
		candidates = append(candidates, Plain)
	}
	if len(candidates) == 0 {
		return Doubled, false
	}
	most, open := fitting(text, Dialect{Comma: comma}, columns)
	for _, q := range candidates {
		n, _ := fitting(text, Dialect{Comma: comma, Quotes: q}, columns)
		if q == Plain && cut && open { // the first line of a multiline cell may look like a whole record
			n--
		}
		if sure = sure || n != most; n > most {
			quotes, most = q, n
		}
	}
	return quotes, sure
}

// fitting counts the well-formed records that have the given number of columns. open says that the last record is
// incomplete.
func fitting(text []byte, d Dialect, columns int) (n int, open bool) {
	cells, whole := 0, true
	for c, i := new(cellSpan), 0; i < len(text); i = c.stop + 1 {
		c.scan(text, i, d)
		cells, whole, open = cells+1, whole && c.fault == wellFormed, c.fault == unclosed
		if c.stop < len(text) && text[c.stop] == '\n' {
			if whole && cells == columns {
				n++
			}
			cells, whole = 0, true
		}
	}
	return n, open
}
