package main

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"parley/internal/report/display"
)

// Messages are built by wrapping, as "key: file: problem: advice". Logs and pipes get that one line. This file lays it
// out as sentences for a terminal.

var (
	// messageWord is a word with the spaces after it. Quoted and bracketed text is part of one word.
	messageWord = regexp.MustCompile(`(?:"(?:[^"\\]|\\.)*"|\{[^}]*\}|\[[^\]]*\]|\([^)]*\)|\S)+ *`)
	// placePrefix is a job key, a file or a flag at the beginning of a message.
	placePrefix = regexp.MustCompile(`^((?:override )?\S*[./=-]\S*): `)
	// sentenceOpeners can begin a sentence. Other words may be names, which must keep their case.
	sentenceOpeners = strings.Fields(`add check choose continue convert copy correct did download exclude for give if is it its job keep
		list lower name neither omit pass raise remove rename replace run save see set start the they this to train use write`)
	// plainEnd matches a text that ends with words, where a full stop cannot be taken for part of a path or a value.
	plainEnd = regexp.MustCompile(`( [\w-]+|["')])$`)
)

// sentences splits a message where a colon or a semicolon joins two clauses.
func sentences(message string) (all []string) {
	words, start := messageWord.FindAllString(message, -1), 0
	for i := 2; i < len(words)-1; i++ {
		before, opener := strings.TrimRight(words[i-1], " "), strings.TrimSpace(words[i])
		if i-start < 2 || !strings.ContainsAny(before[len(before)-1:], ":;?") || !slices.Contains(sentenceOpeners, opener) {
			continue
		}
		if isSubject(opener, words[i+1]) {
			continue
		}
		all = append(all, strings.TrimRight(strings.Join(words[start:i], ""), ":; "))
		words[i], start = strings.ToUpper(opener[:1])+words[i][1:], i
	}
	all = append(all, strings.Join(words[start:], ""))
	for i, s := range all {
		if len(all) > 1 && plainEnd.MatchString(s) && !strings.Contains(s, "parley ") {
			all[i] += "."
		}
	}
	return all
}

// isSubject reports whether a word that could be an imperative is the name of a column instead, as in "name has".
func isSubject(word, next string) bool {
	hasVerb := slices.Contains([]string{"has", "is"}, strings.TrimSpace(next))
	return hasVerb && !slices.Contains([]string{"it", "this", "neither"}, word)
}

// prose lays out a message for a terminal: a sentence a line, after one phrase that says where the problem is.
func prose(prefix, message string, columns int) display.Raw {
	var lines []string
	for line := range strings.Lines(message) {
		line = display.Escape(strings.TrimSpace(line))
		if dir, err := os.Getwd(); err == nil {
			line = strings.NewReplacer(": "+dir+"/", ": ", " at "+dir+"/", " at ").Replace(": " + line)[2:]
		}
		var places []string
		for m := placePrefix.FindStringSubmatch(line); m != nil; m = placePrefix.FindStringSubmatch(line) {
			places, line = append(places, m[1]), line[len(m[0]):]
		}
		if len(places) == 1 && (strings.HasPrefix(line, "is ") || strings.HasPrefix(line, "has ")) {
			prefix += places[0] + " "
		} else if places != nil {
			prefix += strings.Join(places, ", ") + ": "
		}
		for _, sentence := range sentences(line) {
			lines = append(lines, wrap(prefix+sentence, "  ", columns))
			prefix = "  "
		}
	}
	return display.Raw(strings.Join(lines, "\n"))
}

// wrap breaks a line between words, and indents the continuations. A short command at the end stays whole, so that
// it can be copied.
func wrap(text, indent string, columns int) (wrapped string) {
	const commandWords = 8
	line, words := "", strings.SplitAfter(text, " ")
	for i, word := range words {
		next := strings.TrimSpace(word)
		if next == "parley" && len(words)-i <= commandWords {
			next = strings.Join(words[i:], "")
		}
		if textWidth(line+next) > columns && strings.TrimSpace(line) != "" {
			wrapped += strings.TrimRight(line, " ") + "\n"
			line = indent
		}
		line += word
	}
	return wrapped + line
}
