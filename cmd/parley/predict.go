package main

import "github.com/spf13/cobra"

func predictCommand() *cobra.Command {
	var f scoreFlags
	var threshold, interval float64
	c := &cobra.Command{
		Use:   "predict MODEL PATH",
		Short: "Write one prediction for each row of a dataset",
		Long: `Predict reads raw rows, applies the same feature transform as in training, and writes one prediction
per line:

  logistic       the probability of the positive class
  linear         the predicted value
  poisson        the expected count for the row's exposure; set that to 1 for a rate
  gamma, tweedie the expected amount, likewise
  quantile       the quantile of the label
  hinge          the predicted class
  softmax        the predicted class; with --probabilities, the probabilities of all classes,
                 tab-separated, in the order of the labels in model.json
  fm, mlp,       as the kind that is named like their loss, and as linear for squared and mse
  wide_deep
  custom         a table with the model's outputs by name

With --json each line is an object: {"prediction": NUMBER or LABEL}. --probabilities adds
"probabilities", keyed by label. Without --json, control characters in a label are escaped, as in
\n. If a binary classifier has a decision threshold, from the model or from --threshold, objects and
tables have "class" beside the probability. Plain lines have the class instead with --threshold.

--interval 0.9 gives a regression a table with the columns lower and upper, between which 90% of the
labels of new rows fall. The model must have been trained with data.holdout or data.test.

With --keep or --explain, or if --out is a .parquet or .arrow file, the output is a table: the kept
columns with their types, prediction, and what else was asked for. Bad rows keep their place in it,
with a null prediction and the reason in the column error. A directory, or an s3:// prefix, gets
parts and then _manifest.json. The output appears only when it is complete. With --cluster the
trainers share the work, and write the same bytes.

A custom model contains code, which runs only with --allow-exec. With --cluster, the agents need
that flag too. Its output is always a table, with a column for each output in place of prediction,
and with --json an object for each row. An array is a list in Parquet, Arrow and jsonl, and the
columns NAME.0, NAME.1 and so on in csv and tsv. --method calls another method of a PyTorch module
in place of forward, and needs only the columns that its arguments name. If it returns a single
array, such as the vectors of items, --out may be an .npy file.

Labels in the input are ignored. Unknown features and unseen categories are ignored and counted.
Rows without any value are predicted and counted. If PATH is -, rows are read from standard input.

Exit codes: 0 success; 1 the model is corrupt, or writing or the job failed; 2 usage error, model
not found, or the rows cannot be read; 3 cluster unreachable.`,
		Example: `  parley predict runs/a9a a9a.t.svm.zst --out predictions.txt
  parley predict runs/a9a 'new/*.svm.gz' | head
  parley predict runs/prices houses.csv --interval 0.9
  parley predict runs/interest visits.parquet --allow-exec --keep user --out scores.parquet
  parley predict runs/shop items.parquet --allow-exec --method item_vector --out items.npy
  zcat new.svm.gz | parley predict runs/a9a -
  parley predict runs/churn customers.csv --keep id,day --explain 3 --out scores.parquet
  parley predict runs/churn s3://lake/customers/ --keep id --out s3://lake/scores/ --cluster parley:7700`,
		Args:              exactArgs("MODEL", "PATH"),
		ValidArgsFunction: completeArgs(directories, anyFile),
	}
	f.add(c)
	f.code.add(c)
	c.Flags().StringVar(&f.Method, "method", "", "write what the method `NAME` of a PyTorch module returns, "+
		"in place of forward")
	c.Flags().BoolVar(&f.Probabilities, "probabilities", false, "print the probabilities of all classes instead of the label (softmax, mlp); in a table, add a column for each class")
	c.Flags().BoolVar(&f.JSON, "json", false, "print one JSON object per line")
	c.Flags().IntVar(&f.Explain, "explain", 0, "add the `N` features that contribute most to each prediction")
	c.Flags().BoolVar(&f.SHAP, "shap", false, "write a table with the SHAP values of all features and classes (gbdt)")
	c.Flags().Float64Var(&threshold, "threshold", 0, "predict the positive class of a binary classifier above this probability, or margin for hinge (default: model.threshold, if it was set)")
	c.Flags().Float64Var(&interval, "interval", 0, "add the bounds of a prediction interval with this `coverage`, such as 0.9, to a regression")
	c.RunE = func(c *cobra.Command, args []string) error {
		if c.Flags().Changed("threshold") {
			f.Threshold = &threshold
		}
		if c.Flags().Changed("interval") {
			f.Interval = &interval
		}
		return f.run(c, args[0], args[1])
	}
	f.task.wrap(c, nil, directoryOf)
	return c
}
