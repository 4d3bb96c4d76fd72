package csv

import "bytes"

// DetectQuotes infers the quoting convention of a text that begins with a record. It is Doubled, unless another one
// leaves fewer lines in bad records. The number of good records would mislead, since the wrong convention cuts a cell
// of many lines into many records, some of which are good by chance. sure is false if the conventions fit equally well,
// which is common, since the first cell that tells them apart may come late in a file.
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
	for _, q := range candidates {
		gain := advantage(text, Dialect{Comma: comma, Quotes: q}, Dialect{Comma: comma, Quotes: quotes}, columns, cut)
		if sure = sure || gain != 0; gain > 0 {
			quotes = q
		}
	}
	return quotes, sure
}

// advantage is positive if the dialect d fits a text better than other, and negative if it fits worse. They are
// compared on the lines whose records are complete in both.
//
// In Plain text, two stray quotes make one good record of all the rows between them, and a single one makes a record
// that does not end. So Plain also gains by the records that it finds, if hardly any of its lines are bad.
func advantage(text []byte, d, other Dialect, columns int, cut bool) int {
	const recordsPerBadLine, longRecord = 10, 32 << 10
	end := len(text)
	if cut {
		end = min(CompleteLength(text, d), CompleteLength(text, other))
	}
	if d.Quotes == Plain && len(text)-end > longRecord {
		end = len(text)
	}
	records, badLines := fitting(text, end, d, columns, cut)
	otherRecords, otherBadLines := fitting(text, end, other, columns, cut)
	if d.Quotes == Plain {
		return recordsPerBadLine*(otherBadLines-badLines) + records - otherRecords
	}
	return otherBadLines - badLines
}

// fitting counts the well-formed records with the given number of columns, and the lines of all other records, before
// text[end]. If the text is cut, a last record that is incomplete is not judged.
func fitting(text []byte, end int, d Dialect, columns int, cut bool) (records, badLines int) {
	begin, cells, whole := 0, 0, true
	for c, i := new(cellSpan), 0; begin < end; i = c.stop + 1 {
		c.scan(text, i, d)
		cells, whole = cells+1, whole && c.fault == wellFormed
		switch {
		case c.fault != unclosed && text[c.stop] != '\n':
			continue
		case whole && cells == columns:
			records++
		case c.fault != unclosed || !cut:
			badLines += bytes.Count(text[begin:min(c.stop+1, end)], newline)
		}
		begin, cells, whole = c.stop+1, 0, true
	}
	return records, badLines
}
