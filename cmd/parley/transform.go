package main

import (
	"github.com/spf13/cobra"

	"parley/predict/scoring"
)

func transformCommand() *cobra.Command {
	f := scoreFlags{Options: scoring.Options{Vectors: true}}
	c := &cobra.Command{
		Use:   "transform MODEL PATH",
		Short: "Project documents into topic space, one vector per line",
		Long: `Transform reads raw documents, vectorizes them as in training, and writes one vector per line, with
one tab-separated number per topic. For lda these are the shares of the topics, which sum to 1. For
nmf they are the document's row of W. For lsi the vector of a document x is Vᵀx, which is its row of
U·Σ if the model was trained on x; with model.center, the mean is subtracted from x first.
Out-of-vocabulary terms are ignored. A document without known terms counts as a row of zeros, which
gives equal shares for lda, and the number of such documents is reported at the end.
If PATH is -, documents are read from standard input.

With --keep, or if --out is a .parquet or .arrow file or a directory, the output is a table with the
kept columns and topic_0, topic_1 and so on. It is written as by parley predict, also on a cluster.
--vector-column writes such a table with the whole vector in one column: a list of float32 in Parquet
and Arrow, an array in jsonl, and text such as [0.5,-1.25] in csv and tsv, which pgvector reads.

If --out is an .npy file, it gets one matrix of float32 for NumPy or FAISS, with a row for each document.
The rows that --max-bad-rows allows are NaN there.

Exit codes: 0 success; 1 the model is corrupt, or writing or the job failed; 2 usage error, model
not found, or the rows cannot be read; 3 cluster unreachable.`,
		Example: `  parley transform runs/news articles.jsonl --out vectors.tsv
  parley transform runs/news articles.jsonl --out vectors.npy
  parley transform runs/news articles.jsonl --keep id --out vectors.parquet
  parley transform runs/news articles.jsonl --keep id --vector-column embedding --out vectors.csv
  parley transform runs/news docword.txt --format uci-bow | head`,
		Args:              exactArgs("MODEL", "PATH"),
		ValidArgsFunction: completeArgs(directories, anyFile),
	}
	f.add(c)
	c.Flags().BoolVar(&f.JSON, "json", false, "print one JSON array per line")
	c.Flags().StringVar(&f.VectorColumn, "vector-column", "", "write a table with each vector as a list, in one column of this `NAME`")
	c.RunE = func(c *cobra.Command, args []string) error { return f.run(c, args[0], args[1]) }
	f.task.wrap(c, nil, directoryOf)
	return c
}
