// Package recode normalizes text to UTF-8 lines that end in \n, which is all that the parsers accept. utf16.go detects
// and converts UTF-16. lines.go does the same for unusual line ends, and rewrites a text line by line.
// fileheader.Reader chooses the conversion of a file, and package decoder runs it. The functions have no state.
package recode
