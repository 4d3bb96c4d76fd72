package text

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// A normalizer converts equivalent Unicode spellings of a text to the same bytes. It reuses its buffers from one
// document to the next.
type normalizer struct {
	folded, composed []byte
	scripts          bool // the last text had characters of an unspaced or a Brahmic script
	joinHyphens      bool // see Options.JoinHyphens
}

// of returns doc in Unicode normalization form C (NFC), without invisible characters, and in lower case if toLower is
// set. Each run of white space or invalid bytes becomes one space. The result is valid until the next call.
//
// Compatibility normalization (NFKC) is applied only to ligatures, presentation forms and width variants. In full, it
// would also turn ™, ² and … into letters, digits and dots, and so change the words of English text.
func (n *normalizer) of(doc []byte, toLower bool) []byte {
	if cap(n.folded) > mostIdle {
		n.folded, n.composed = nil, nil
	}
	n.fold(doc)
	n.composed = norm.NFC.Append(n.composed[:0], n.folded...)
	if !toLower {
		return n.composed
	}
	n.folded = appendLower(n.folded[:0], n.composed)
	return n.folded
}

// These bound the Unicode blocks from Alphabetic Presentation Forms to Halfwidth and Fullwidth Forms, which are the
// only ones that get compatibility normalization.
const firstVariant, lastVariant = 0xFB00, 0xFFEF

// fold does the steps of normalization that precede NFC, and leaves the result in n.folded. It collapses white space,
// removes invisible characters, and decomposes compatibility variants.
func (n *normalizer) fold(doc []byte) {
	out, classes, highest := n.folded[:0], classes(), uint8(0)
	for len(doc) > 0 {
		c, size := utf8.DecodeRune(doc)
		class := classes.of(c)
		switch {
		case class == classSpace || c == utf8.RuneError:
			if len(out) == 0 || out[len(out)-1] != ' ' {
				out = append(out, ' ')
			}
		case size == 1:
			out = append(out, doc[0])
		case c == '\u00ad' && n.joinHyphens:
			size += lineBreak(doc[size:])
		case class == classInvisible:
		case firstVariant <= c && c <= lastVariant && norm.NFKD.Properties(doc).Decomposition() != nil:
			plain := norm.NFKD.Properties(doc).Decomposition()
			c, _ = utf8.DecodeRune(plain)
			out, class = append(out, plain...), classes.of(c)
		default:
			out = append(out, doc[:size]...)
		}
		doc, highest = doc[size:], max(highest, class)
	}
	n.folded, n.scripts = out, highest >= classIdeograph
}

// lineBreak returns the length of the white space at the start of text if it contains a line break, and otherwise 0.
func lineBreak(text []byte) int {
	const lineEnds = "\n\r\f\u0085\u2028"
	n := len(text) - len(bytes.TrimLeft(text, " \t"+lineEnds))
	if !bytes.ContainsAny(text[:n], lineEnds) {
		return 0
	}
	return n
}

// appendLower appends text, which is UTF-8, in lower case.
func appendLower(dst, text []byte) []byte {
	kinds := kinds()
	for i := 0; i < len(text); {
		c, size := utf8.DecodeRune(text[i:])
		switch {
		case kinds.of(c)&kindUpper == 0:
		case size == 1:
			c += 'a' - 'A'
		case c == 'İ': // omit the combining dot of Unicode's mapping, so that İzmir and izmir are one word
			c = 'i'
		case c == 'Σ':
			c = kinds.sigma(text, i)
		default:
			c = lower(c)
		}
		dst, i = utf8.AppendRune(dst, c), i+size
	}
	return dst
}

// isPlain reports whether text has only Latin and Cyrillic letters without combining marks, and common symbols. For
// such text, scikit-learn's token pattern gives the same terms as the word analyzer, and is three times as fast.
func isPlain(text []byte) bool {
	for len(text) > 0 {
		if len(text) >= 8 && binary.LittleEndian.Uint64(text)&0x8080808080808080 == 0 {
			text = text[8:]
			continue
		}
		c, size := utf8.DecodeRune(text)
		switch {
		case c == '\u00ad' || c == 'İ':
			return false
		case c < 0x300, 0x400 <= c && c <= 0x482, 0x2010 <= c && c <= 0x2027, c == '€', c == '™':
			text = text[size:]
		default:
			return false
		}
	}
	return true
}
