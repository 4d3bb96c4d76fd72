package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/report/display"
	"parley/internal/report/explain"
	"parley/internal/rows/batch"
	"parley/node/exit"
	"parley/predict/offline"
)

type topicsFlags struct {
	asJSON bool
	top    int
	page   string
	corpus predictRows
}

func topicsCommand() *cobra.Command {
	var f topicsFlags
	c := &cobra.Command{
		Use:   "topics MODEL",
		Short: "List the topics of a model with their top terms",
		Long: `Topics lists the topics of an lda, nmf or lsi model, each with the terms that have the largest
absolute weights. It shows a topic's share of the training data, or for lsi its singular value. With
--corpus it also measures topic coherence, that is, how often these terms co-occur in the documents
of a corpus, as u_mass and npmi averaged over pairs of terms. On a terminal the terms come first,
with their signs only; --json and piped output also have their weights.

For lsi, --json and a terminal also have explained: the topic's share of the squared norm of the
training rows, or with model.center of their variance. A terminal adds the running sum. A model that
was updated with model.init has neither.

With --html it also writes a topic browser: one file that works offline, with a map of the topics,
their terms by relevance and, with --corpus, excerpts of example documents.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, model not found, or the documents
cannot be read.`,
		Example: `  parley topics runs/news
  parley topics runs/news --top 20 --json
  parley topics runs/news --corpus articles.jsonl
  parley topics runs/news --corpus articles.jsonl --html topics.html`,
		Args:              exactArgs("MODEL"),
		ValidArgsFunction: completeArgs(directories),
	}
	c.Flags().IntVar(&f.top, "top", 10, "number of terms for each topic")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print a JSON array with an object for each topic")
	c.Flags().StringVar((*string)(&f.corpus.Path), "corpus", "", "documents on which to measure topic coherence, and from which --html takes examples")
	c.Flags().StringVar(&f.page, "html", "", "also write an interactive topic browser to this file")
	rowFlags(c, &f.corpus)
	c.RunE = func(c *cobra.Command, args []string) error { return f.run(c, args[0]) }
	return c
}

func (f *topicsFlags) run(c *cobra.Command, path string) error {
	if f.top < 1 {
		return exit.Usagef("--top must be at least 1")
	}
	f.corpus.HasColumns = c.Flags().Changed("columns")
	m, done, err := storage.OpenModel(c.Context(), path)
	if err != nil {
		return err
	}
	defer done()
	if err := explain.RequireTopics(m); err != nil {
		return err
	}
	topics, err := explain.Topics(m, f.top)
	if err != nil {
		return err
	}
	warning, err := explain.AccuracyWarning(m, topics)
	if err != nil {
		return err
	}
	if warning != "" {
		defer warnf("not_converged", "%s", warning) // after the table, which may fill the screen
	}
	analyze := func() error {
		if f.page != "" {
			return writeTopicPage(c.Context(), f.page, m, topics, f.corpus)
		}
		return measureCoherence(c.Context(), m, topics, f.corpus, func(*batch.CSR) {})
	}
	if f.corpus.Path != "" {
		err = withInput(c, &f.corpus.Path, &f.corpus.store, analyze)
	} else if f.page != "" {
		err = analyze()
	}
	if err != nil {
		return err
	}
	if f.asJSON {
		return printJSON(os.Stdout, topics)
	}
	if width := terminalWidth(); width > 0 {
		showTopics(os.Stdout, width, topics, f.corpus.Path != "")
		return nil
	}
	return printTopics(os.Stdout, topics, f.corpus.Path != "")
}

// measureCoherence sets the coherence of the topics, and passes each shard of the corpus to visit.
func measureCoherence(ctx context.Context, m *artifact.Model, topics []explain.Topic, corpus predictRows, visit func(*batch.CSR)) error {
	counter := explain.NewCoherenceCounter(topics)
	err := corpus.read(func(r offline.Reader, in offline.Input) error {
		return r.Rows(ctx, m, in, func(rows *batch.CSR) error {
			counter.Add(rows)
			visit(rows)
			return nil
		})
	})
	for i := range topics {
		topics[i].Coherence = counter.Coherence(i)
	}
	return err
}

func printTopics(out io.Writer, topics []explain.Topic, coherence bool) error {
	w := newTable(out)
	head, weight := "topic\tshare\t", "%.3g %s"
	if topics[0].Triplet != nil {
		head, weight = "topic\tsigma\tresidual\t", "%+.3f %s"
	}
	if coherence {
		head += "u_mass\tnpmi\t"
	}
	display.Fprintln(w, display.Raw(head+"terms"))
	for _, t := range topics {
		if t.Triplet != nil {
			display.Fprintf(w, "%d\t%.6g\t%.1e\t", t.Topic, t.SingularValue, t.Residual)
		} else {
			display.Fprintf(w, "%d\t%.2f%%\t", t.Topic, 100**t.Share)
		}
		switch {
		case coherence && t.Coherence == nil:
			display.Fprintf(w, "-\t-\t")
		case coherence:
			display.Fprintf(w, "%.3f\t%.3f\t", t.Coherence.UMass, t.Coherence.NPMI)
		}
		for i, term := range t.Terms {
			if i > 0 {
				display.Fprintf(w, ", ")
			}
			display.Fprintf(w, weight, term.Weight, display.Printable(term.Feature))
		}
		display.Fprintln(w)
	}
	return w.Flush()
}

// showTopics prints a table for a terminal of some width. Terms that do not fit continue on the next line.
func showTopics(out io.Writer, width int, topics []explain.Topic, coherence bool) {
	const numberWidth, sizeWidth, explainedWidth, coherenceWidth = 7, 11, 23, 17 // with the gaps between the columns
	head, room := []string{"topic", "terms", "share"}, width-numberWidth-sizeWidth
	explained, cumulative := topics[0].Triplet != nil && topics[0].Explained != nil, 0.0
	if explained {
		head, room = append(head, "explained", "cumulative"), room-explainedWidth
	}
	if coherence {
		head, room = append(head, "u_mass", "npmi"), room-coherenceWidth
	}
	rows := [][]string{head}
	for _, t := range topics {
		lines := wrapTerms(t.Terms, max(room, 20))
		row := []string{fmt.Sprint(t.Topic), lines[0], ""}
		if t.Triplet != nil {
			head[2], row[2] = "sigma", fmt.Sprintf("%.4g", t.SingularValue)
		} else {
			row[2] = fmt.Sprintf("%.2f%%", 100**t.Share)
		}
		if explained {
			cumulative += *t.Explained
			row = append(row, fmt.Sprintf("%.2f%%", 100**t.Explained), fmt.Sprintf("%.2f%%", 100*cumulative))
		}
		if c := t.Coherence; c != nil {
			row = append(row, fmt.Sprintf("%.3f", c.UMass), fmt.Sprintf("%.3f", c.NPMI))
		}
		rows = append(rows, row)
		for _, line := range lines[1:] {
			rows = append(rows, []string{"", line})
		}
	}
	showTable(out, width, rows)
}

// wrapTerms lists terms on one or more lines of some width. Those of negative weight get a minus sign.
func wrapTerms(terms []explain.Weight, width int) (lines []string) {
	line := ""
	for i, term := range terms {
		word := display.Printable(term.Feature)
		if term.Weight < 0 {
			word = "-" + word
		}
		if i < len(terms)-1 {
			word += ","
		}
		if line != "" && textWidth(line+word) > width {
			lines, line = append(lines, line), ""
		}
		line += fitWidth(word, width) + " "
	}
	return append(lines, line)
}
