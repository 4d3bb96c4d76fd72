package text

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// A normalizer gives all spellings of a text the same bytes. It keeps its memory between
// documents.
type normalizer struct {
	folded, composed []byte
	scripts          bool // the last text has characters of classIdeograph or above
	joinHyphens      bool // see Options
}

// of returns doc in NFC, without invisible characters, with single spaces for white space and
// for bytes that are not UTF-8, and in lower case if so asked. The result is valid until the
// next call.
//
// Full NFKC would also turn ™, ² and … into letters, digits and dots, and so change the words of
// English text. It is applied to ligatures, presentation forms and width variants alone.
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

// The blocks from Alphabetic Presentation Forms to Halfwidth and Fullwidth Forms.
const firstVariant, lastVariant = 0xFB00, 0xFFEF

// fold writes n.folded: all that of does before NFC.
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

// lineBreak returns the length of the white space that text begins with, or 0 if no line ends in it.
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
		case c == 'İ': // without a combining dot, so that İzmir and izmir are one word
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

// isPlain reports whether scikit-learn's pattern gives the terms of the word analyzer, which is three
// times as fast: text has only Latin and Cyrillic letters without combining marks, and common symbols.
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
