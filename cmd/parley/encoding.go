package main

import (
	"github.com/spf13/cobra"

	"parley/internal/parse/charset"
)

// encodingName is the value of --encoding.
type encodingName string

// encodingFlag adds --encoding, which applies to all text files of rows that a command reads.
func encodingFlag(c *cobra.Command, name *string) {
	c.Flags().Var((*encodingName)(name), "encoding",
		"IANA `name` of the encoding of text data, such as windows-1252 or shift_jis (default: UTF-8, or as a byte order mark says)")
	completeFlag(c, "encoding", oneOf("utf-8", "windows-1252", "windows-1250", "shift_jis", "utf-16le"))
}

// Set implements pflag.Value.
func (e *encodingName) Set(name string) error {
	*e = encodingName(name)
	return charset.Validate(name)
}

// String implements pflag.Value.
func (e *encodingName) String() string { return string(*e) }

// Type implements pflag.Value.
func (e *encodingName) Type() string { return "string" }
