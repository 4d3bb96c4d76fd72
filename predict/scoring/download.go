package scoring

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"parley/internal/param"
)

// Spool holds files on a cluster until the client downloads them. A name is written atomically, and always with
// the same bytes.
type Spool interface {
	Write(ctx context.Context, name string, write func(io.Writer) error) error
	Copy(ctx context.Context, dst io.Writer, name string) error
}

// spooledOutput is the name of the complete file, or of the spooledParts of a directory.
const spooledOutput = "output"

type spooledParts struct {
	Attempt  int
	Manifest manifest
}

func spooledPart(attempt int, name string) string { return fmt.Sprintf("%d/%s", attempt, name) }

// spooled is a Destination that writes to a Spool. A Spool belongs to a single run, so unlike an Output it needs no
// marker of its owner and never replaces an earlier output.
type spooled struct{ Spool }

// ToSpool returns the destination of a task whose client calls [Output.Download] afterwards.
func ToSpool(s Spool) Destination { return spooled{s} }

func (spooled) begin(context.Context, string) error     { return nil }
func (spooled) mark(context.Context, string, int) error { return nil }
func (spooled) clean(context.Context) error             { return nil }

func (s spooled) write(ctx context.Context, _ string, attempt int, name string, write func(io.Writer) error) error {
	return s.Write(ctx, spooledPart(attempt, name), write)
}

func (s spooled) readPart(ctx context.Context, _ string, attempt int, name string) ([]byte, error) {
	var b bytes.Buffer
	err := s.Copy(ctx, &b, spooledPart(attempt, name))
	return b.Bytes(), err
}

func (s spooled) commitFile(ctx context.Context, _ string, _ int, write func(io.Writer) error) error {
	return s.Write(ctx, spooledOutput, write)
}

func (s spooled) commitParts(ctx context.Context, _ string, attempt int, m *manifest) error {
	return s.Write(ctx, spooledOutput, func(w io.Writer) error { return json.NewEncoder(w).Encode(spooledParts{attempt, *m}) })
}

// Download writes the output that a task has left in a spool.
func (o *Output) Download(ctx context.Context, from Spool, run string) error {
	if o.file != "" {
		return o.WriteFile(ctx, func(w io.Writer) error { return from.Copy(ctx, w, spooledOutput) })
	}
	var text bytes.Buffer
	if err := from.Copy(ctx, &text, spooledOutput); err != nil {
		return err
	}
	var parts spooledParts
	err := json.Unmarshal(text.Bytes(), &parts)
	if err != nil || slices.ContainsFunc(parts.Manifest.Parts, func(p partInfo) bool { return !partName.MatchString(p.Name) }) {
		return param.Errorf(param.Corrupt, "the cluster sent a malformed list of parts: run the command again")
	}
	if err := o.begin(ctx, run); err != nil {
		return err
	}
	for _, p := range parts.Manifest.Parts {
		err := o.write(ctx, run, 0, p.Name, func(w io.Writer) error { return from.Copy(ctx, w, spooledPart(parts.Attempt, p.Name)) })
		if err != nil {
			return err
		}
	}
	if err := o.commitParts(ctx, run, 0, &parts.Manifest); err != nil {
		return err
	}
	return o.clean(ctx)
}
