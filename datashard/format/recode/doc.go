// Package recode rewrites UTF-8 text as lines that end in \n, which is all that the parsers accept. It converts unusual
// line ends, and rewrites a text line by line. fileheader.Reader chooses the conversion of a file, and package decoder
// runs it. The functions have no state.
package recode
